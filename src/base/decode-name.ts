/**
 * Decodes UTF-8 text that tends to repeat, such as header names and routing keys. Finding a short
 * ASCII name in a cache is cheaper than a call into the native decoder, and allocates nothing.
 */
import { asBuffer } from './as-buffer.js';

const NAME_BYTES_MAX = 64;
const SLOT_COUNT = 1_024;

const names = new Array<string>(SLOT_COUNT).fill('');

export function decodeName(bytes: Uint8Array, start: number, end: number): string {
  const length = end - start;
  if (length > NAME_BYTES_MAX) return asBuffer(bytes).toString('utf8', start, end);
  let hash = 0;
  let bits = 0;
  for (let at = start; at < end; at++) {
    hash = (Math.imul(hash, 31) + (bytes[at] as number)) | 0;
    bits |= bytes[at] as number;
  }
  const slot = hash & (SLOT_COUNT - 1);
  const cached = names[slot] as string;
  let isHit = cached.length === length;
  for (let i = 0; isHit && i < length; i++) isHit = cached.charCodeAt(i) === bytes[start + i];
  if (isHit) return cached;
  const name = asBuffer(bytes).toString('utf8', start, end);
  if (bits < 0x80) names[slot] = name;
  return name;
}
