/**
 * Short strings hold up to 255 bytes. Clients put binary ids into them, which must survive a round
 * trip. So if the bytes are not UTF-8, each one above 127 becomes the lone surrogate U+DC00 + byte.
 */
import { isUtf8 } from 'node:buffer';
import { decodeName } from '../../base/decode-name.js';

export const SHORT_STRING_BYTES_MAX = 255;
const ESCAPE_BASE = 0xdc00;
const ESCAPED_BYTE = /[\udc80-\udcff]/u;

export function decodeShortString(bytes: Buffer, start: number, end: number): string {
  const text = decodeName(bytes, start, end);
  if (!text.includes('\ufffd') || isUtf8(bytes.subarray(start, end))) return text;
  const escaped = (byte: number) => (byte < 0x80 ? byte : ESCAPE_BASE + byte);
  return String.fromCharCode(...Array.from(bytes.subarray(start, end), escaped));
}

export function isBinary(text: string): boolean {
  return ESCAPED_BYTE.test(text);
}
