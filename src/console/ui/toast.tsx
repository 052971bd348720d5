/** A short confirmation that an action has succeeded. */
import type { JSX } from 'preact';
import { printable } from '../../base/printable.js';
import { Store, useStore } from '../store.js';

const SHOWN_MS = 6_000;

const current = new Store<string | null>(null);
let timer: ReturnType<typeof setTimeout> | undefined;

export function toast(text: string): void {
  current.set(text);
  clearTimeout(timer);
  timer = setTimeout(() => current.set(null), SHOWN_MS);
}

export function Toasts(): JSX.Element {
  const text = useStore(current);
  return <div role="status">{text !== null && <p class="toast">{printable(text)}</p>}</div>;
}
