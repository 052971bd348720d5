/** Detects the Unicode encoding of text from its first four bytes. Pure. */

/** All but the UTF-32 names are labels that TextDecoder accepts. */
export type UnicodeEncoding = 'utf-8' | 'utf-16le' | 'utf-16be' | 'utf-32le' | 'utf-32be';

export type DetectedEncoding = {
  readonly encoding: UnicodeEncoding;
  /** Length of the byte order mark. 0 means a guess, which binary data can also match. */
  readonly bomBytes: number;
};

/** UTF-32LE comes first because its mark starts with that of UTF-16LE. */
const BYTE_ORDER_MARKS: readonly (readonly [UnicodeEncoding, readonly number[]])[] = [
  ['utf-32le', [0xff, 0xfe, 0, 0]],
  ['utf-32be', [0, 0, 0xfe, 0xff]],
  ['utf-16le', [0xff, 0xfe]],
  ['utf-16be', [0xfe, 0xff]],
  ['utf-8', [0xef, 0xbb, 0xbf]],
];

/** Where the zero bytes fall in text that starts with two ASCII characters. */
const ZERO_PATTERNS: ReadonlyMap<string, UnicodeEncoding> = new Map([
  ['x000', 'utf-32le'],
  ['000x', 'utf-32be'],
  ['x0x0', 'utf-16le'],
  ['0x0x', 'utf-16be'],
]);

/** Returns null if there is neither a byte order mark nor a sign of UTF-16 or UTF-32. */
export function detectEncoding(bytes: Uint8Array): DetectedEncoding | null {
  for (const [encoding, mark] of BYTE_ORDER_MARKS) {
    if (mark.every((byte, i) => bytes[i] === byte)) return { encoding, bomBytes: mark.length };
  }
  const pattern = Array.from(bytes.subarray(0, 4), (byte) => (byte === 0 ? '0' : 'x')).join('');
  const encoding = ZERO_PATTERNS.get(pattern);
  return encoding === undefined ? null : { encoding, bomBytes: 0 };
}
