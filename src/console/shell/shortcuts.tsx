/** The keyboard shortcuts, and the dialog that lists them. */
import type { JSX } from 'preact';
import { useEffect } from 'preact/hooks';
import { SECTIONS } from '../pages.js';
import { navigate } from '../router.js';
import { Dialog } from '../ui/dialog.js';
import { Facts } from '../ui/page.js';

export function useShortcuts(showHelp: () => void): void {
  useEffect(() => {
    let isAfterG = false;
    const onKey = (event: KeyboardEvent): void => {
      const { key, ctrlKey, metaKey, altKey } = event;
      const isTyping = (event.target as Element).closest('input, textarea, select, dialog');
      if (ctrlKey || metaKey || altKey || isTyping) return;
      const section = isAfterG ? SECTIONS.find((each) => each.key === key) : undefined;
      isAfterG = key === 'g' && !isAfterG;
      if (section !== undefined) navigate(section.path);
      else if (key === '?') showHelp();
      else if (key === '/') document.querySelector<HTMLElement>('input[type=search]')?.focus();
      else return;
      event.preventDefault();
    };
    addEventListener('keydown', onKey);
    return () => removeEventListener('keydown', onKey);
  }, []);
}

export function ShortcutsDialog({ onClose }: { readonly onClose: () => void }): JSX.Element {
  const keys = {
    ...Object.fromEntries(SECTIONS.map(({ label, key }) => [label, `g ${key}`])),
    Search: '/',
    'Close a dialog': 'Esc',
    'This list': '?',
  };
  const rows = Object.entries(keys).map(([label, text]) => [label, <kbd key={label}>{text}</kbd>]);
  return (
    <Dialog title="Keyboard shortcuts" onClose={onClose}>
      <Facts of={Object.fromEntries(rows)} />
    </Dialog>
  );
}
