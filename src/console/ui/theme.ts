/** The color theme: the system's, or the one that the user chose. */
import { readStored, writeStored } from '../storage.js';
import { Store } from '../store.js';

export const THEMES = { system: 'System theme', light: 'Light', dark: 'Dark' } as const;

const systemIsDark = matchMedia('(prefers-color-scheme: dark)');

export const theme = new Store('system');
/** For canvases, which CSS does not repaint. */
export const isDark = new Store(false);

export function setTheme(name: string): void {
  theme.set(name in THEMES ? name : 'system');
  writeStored('localStorage', 'theme', theme.value);
  const wantsDark = theme.value === 'system' ? systemIsDark.matches : name === 'dark';
  document.documentElement.classList.toggle('dark', wantsDark);
  isDark.set(wantsDark);
}

systemIsDark.addEventListener('change', () => setTheme(theme.value));
setTheme(readStored('localStorage', 'theme') ?? 'system');
