/** Reads the typed headers of a client's frame. Each function throws ProtocolError. Pure. */
import { type Frame, type Headers, ProtocolError, quoted } from './frame.js';

export function requiredHeader({ command, headers }: Frame, name: string): string {
  const value = headers.get(name);
  if (value === undefined) throw new ProtocolError(`${command} needs the header '${name}'`);
  return value;
}

/** Null if it is absent. */
export function integerHeader(headers: Headers, name: string, min = 0): number | null {
  const text = headers.get(name);
  if (text === undefined) return null;
  const value = Number(text);
  if (/^-?\d+$/.test(text.trim()) && Number.isSafeInteger(value) && value >= min) return value;
  const kind = min === 0 ? 'a non-negative integer' : 'an integer';
  throw new ProtocolError(`the header '${name}' must be ${kind}, not ${quoted(text)}`);
}

/** Python's clients write `True`. */
export function flagHeader(headers: Headers, name: string): boolean {
  return headers.get(name)?.trim().toLowerCase() === 'true';
}
