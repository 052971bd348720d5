/**
 * SipHash-1-3 with 128 bits of output (Aumasson and Bernstein). Without the secret, nobody can
 * choose inputs that collide. A call into node:crypto per record would cost far more.
 *
 * Each 64-bit word of the state is a pair of int32: `l` is the low half and `h` the high half.
 */

const FINAL_ROUNDS = 3;

/** Hashes `bytes[start, end)`. `secret` and `digest` are four little-endian words each. */
export function sipHash128(
  secret: Int32Array,
  bytes: Uint8Array,
  start: number,
  end: number,
  digest: Int32Array,
): void {
  let l0 = (secret[0] as number) ^ 0x70736575;
  let h0 = (secret[1] as number) ^ 0x736f6d65;
  let l1 = (secret[2] as number) ^ 0x6e646f6d ^ 0xee;
  let h1 = (secret[3] as number) ^ 0x646f7261;
  let l2 = (secret[0] as number) ^ 0x6e657261;
  let h2 = (secret[1] as number) ^ 0x6c796765;
  let l3 = (secret[2] as number) ^ 0x79746573;
  let h3 = (secret[3] as number) ^ 0x74656462;
  // One loop runs all rounds, so that the state stays in registers. Negative rounds absorb input.
  for (let round = -1 - ((end - start) >> 3), at = start; round < 2 * FINAL_ROUNDS; round++) {
    const low = wordAt(bytes, at, end);
    const high = wordAt(bytes, at + 4, end) | (round === -1 ? (end - start) << 24 : 0);
    at += 8;
    l3 ^= low;
    h3 ^= high;
    if (round === 0) l2 ^= 0xee;
    if (round === FINAL_ROUNDS) l1 ^= 0xdd;

    // Rotating by 32 bits swaps the halves, so the sums of words 0 and 2 are used crosswise.
    const al = (l0 + l1) | 0;
    const ah = (h0 + h1 + carry(l0, l1, al)) | 0;
    const bl = rotate(l1, h1, 13) ^ al;
    const bh = rotate(h1, l1, 13) ^ ah;
    const cl = (l2 + l3) | 0;
    const ch = (h2 + h3 + carry(l2, l3, cl)) | 0;
    const dl = rotate(l3, h3, 16) ^ cl;
    const dh = rotate(h3, l3, 16) ^ ch;
    l0 = (ah + dl) | 0;
    h0 = (al + dh + carry(ah, dl, l0)) | 0;
    l3 = rotate(dl, dh, 21) ^ l0;
    h3 = rotate(dh, dl, 21) ^ h0;
    h2 = (cl + bl) | 0;
    l2 = (ch + bh + carry(cl, bl, h2)) | 0;
    l1 = rotate(bl, bh, 17) ^ h2;
    h1 = rotate(bh, bl, 17) ^ l2;

    l0 ^= low;
    h0 ^= high;
    if (round === FINAL_ROUNDS - 1) {
      digest[0] = l0 ^ l1 ^ l2 ^ l3;
      digest[1] = h0 ^ h1 ^ h2 ^ h3;
    }
  }
  digest[2] = l0 ^ l1 ^ l2 ^ l3;
  digest[3] = h0 ^ h1 ^ h2 ^ h3;
}

/** Four little-endian bytes, padded with zeros from `end` on. */
function wordAt(bytes: Uint8Array, at: number, end: number): number {
  if (at + 4 <= end) {
    const low = (bytes[at] as number) | ((bytes[at + 1] as number) << 8);
    return low | ((bytes[at + 2] as number) << 16) | ((bytes[at + 3] as number) << 24);
  }
  let word = 0;
  for (let i = end - 1; i >= at; i--) word = (word << 8) | (bytes[i] as number);
  return word;
}

function carry(a: number, b: number, sum: number): number {
  return ((a & b) | ((a | b) & ~sum)) >>> 31;
}

/** One half of a 64-bit left rotation. */
function rotate(half: number, otherHalf: number, bits: number): number {
  return (half << bits) | (otherHalf >>> (32 - bits));
}
