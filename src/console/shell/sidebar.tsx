/** The navigation, with the user, the theme and the list of shortcuts. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { Identity } from '../../frontend/http/routes/session-types.js';
import { credentials } from '../api/client.js';
import { logOut } from '../api/session.js';
import { SECTIONS } from '../pages.js';
import { href, useRoute } from '../router.js';
import { useStore } from '../store.js';
import { Name } from '../ui/text.js';
import { setTheme, THEMES, theme } from '../ui/theme.js';
import { ShortcutsDialog, useShortcuts } from './shortcuts.js';

export function Sidebar({ identity }: { readonly identity: Identity }): JSX.Element {
  const section = `/${useRoute().path.split('/')[1]}`;
  const [isHelpOpen, setHelpOpen] = useState(false);
  useShortcuts(() => setHelpOpen(true));
  return (
    <header class="sidebar">
      <a class="brand" href={href('/')}>
        lograft
      </a>
      <nav aria-label="Sections">
        {SECTIONS.map(({ path, label }) => (
          <a key={path} href={href(path)} aria-current={path === section ? 'page' : undefined}>
            {label}
          </a>
        ))}
      </nav>
      <div class="account">
        {identity.principal !== 'User:ANONYMOUS' && (
          <Name value={identity.principal.replace(/^User:/, '')} />
        )}
        {credentials.value !== null && (
          <button type="button" onClick={logOut}>
            Log out
          </button>
        )}
        <select
          aria-label="Theme"
          value={useStore(theme)}
          onChange={({ currentTarget }) => setTheme(currentTarget.value)}
        >
          {Object.entries(THEMES).map(([value, label]) => (
            <option key={value} value={value}>
              {label}
            </option>
          ))}
        </select>
        <button type="button" class="wide-only" onClick={() => setHelpOpen(true)}>
          Shortcuts
        </button>
      </div>
      {isHelpOpen && <ShortcutsDialog onClose={() => setHelpOpen(false)} />}
    </header>
  );
}
