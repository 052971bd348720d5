/** Web storage, which throws if the browser blocks site data. Values then last until a reload. */

type Area = 'localStorage' | 'sessionStorage';

export function readStored(area: Area, key: string): string | null {
  try {
    return window[area].getItem(`lograft.${key}`);
  } catch {
    return null;
  }
}

export function writeStored(area: Area, key: string, value: string | null): void {
  try {
    if (value === null) window[area].removeItem(`lograft.${key}`);
    else window[area].setItem(`lograft.${key}`, value);
  } catch {
    // The value stays in memory.
  }
}
