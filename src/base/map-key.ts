/**
 * Keys for Maps of client text. V8 hashes a string of over 16,383 characters by its length alone,
 * so a Map with many of them compares each lookup with all. Pure.
 */
import { createHash } from 'node:crypto';

const PLAIN_LENGTH_MAX = 4_096;

/** Equal exactly for equal texts: a digest is padded to a length that no plain key has. */
export function mapKey(text: string): string {
  if (text.length <= PLAIN_LENGTH_MAX) return text;
  const digest = createHash('sha256').update(text, 'utf16le').digest('base64');
  return digest.padEnd(PLAIN_LENGTH_MAX + 1);
}
