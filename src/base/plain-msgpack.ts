/**
 * Checks that bytes are exactly one msgpack value without extensions. Peer messages are checked
 * before decoding, because the library supports dangerous extensions: pointers expand 768 bytes to
 * a tree of 10^12 leaves, and record definitions are compiled to code. One pass, no allocation.
 * Pure.
 *
 *     00–7f int    80–8f map    90–9f array    a0–bf text     c0 nil    c2, c3 boolean
 *     c4–c6 bytes  ca, cb float cc–d3 int      d9–db text     dc, dd array    de, df map
 *     e0–ff int    d4 00 xx undefined, the one extension that we do write
 */

/** Payload size by token for fixed-size values; otherwise -1. */
const FIXED_BYTES = new Int8Array(256).fill(-1);
FIXED_BYTES.fill(0, 0x00, 0x80);
FIXED_BYTES.fill(0, 0xe0, 0x100);
for (let length = 0; length < 32; length++) FIXED_BYTES[0xa0 + length] = length;
for (const token of [0xc0, 0xc2, 0xc3]) FIXED_BYTES[token] = 0;
// Floats of 4 and 8 bytes, then unsigned and signed integers of 1, 2, 4 and 8.
for (const [i, size] of [4, 8, 1, 2, 4, 8, 1, 2, 4, 8].entries()) FIXED_BYTES[0xca + i] = size;

export function isPlainMsgpack(bytes: Uint8Array, start: number, end: number): boolean {
  return plainMsgpackEnd(bytes, start, end) === end;
}

/** The end of the plain value at `start`; -1 if it is invalid or truncated. */
export function plainMsgpackEnd(bytes: Uint8Array, start: number, end: number): number {
  let at = start;
  // Each remaining value takes at least one byte, which bounds a forged count.
  for (let left = 1; left > 0; left--) {
    if (left > end - at) return -1;
    const token = bytes[at++] as number;
    const fixed = FIXED_BYTES[token] as number;
    if (fixed >= 0) {
      at += fixed;
      continue;
    }
    if (token < 0x90) left += 2 * (token & 0x0f);
    else if (token < 0xa0) left += token & 0x0f;
    else if (token === 0xd4) {
      if (bytes[at] !== 0) return -1;
      at += 2;
    } else {
      const lengthBytes = lengthBytesOf(token);
      if (lengthBytes === 0 || lengthBytes > end - at) return -1;
      const length = readLength(bytes, at, lengthBytes);
      at += lengthBytes;
      if (token >= 0xde) left += 2 * length;
      else if (token >= 0xdc) left += length;
      else at += length;
    }
  }
  return at <= end ? at : -1;
}

/** The size of the length field after the token; 0 for an unsupported token. */
function lengthBytesOf(token: number): number {
  switch (token) {
    case 0xc4:
    case 0xd9:
      return 1;
    case 0xc5:
    case 0xda:
    case 0xdc:
    case 0xde:
      return 2;
    case 0xc6:
    case 0xdb:
    case 0xdd:
    case 0xdf:
      return 4;
    default:
      return 0;
  }
}

function readLength(bytes: Uint8Array, at: number, size: number): number {
  let value = 0;
  for (let i = 0; i < size; i++) value = value * 256 + (bytes[at + i] as number);
  return value;
}
