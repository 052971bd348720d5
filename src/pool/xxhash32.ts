/** Incremental xxHash32 with seed 0, the checksum of LZ4 frames. Pure. */

const PRIME_1 = 0x9e3779b1;
const PRIME_2 = 0x85ebca77;
const PRIME_3 = 0xc2b2ae3d;
const PRIME_4 = 0x27d4eb2f;
const PRIME_5 = 0x165667b1;
const STRIPE_BYTES = 16;

export class XxHash32 {
  #lanes: readonly [number, number, number, number] = [PRIME_1 + PRIME_2, PRIME_2, 0, -PRIME_1];
  /** Input that does not fill a stripe yet. */
  #tail: Buffer = Buffer.alloc(0);
  #length = 0;

  update(chunk: Buffer): this {
    const bytes = this.#tail.length === 0 ? chunk : Buffer.concat([this.#tail, chunk]);
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    let [a, b, c, d] = this.#lanes;
    let at = 0;
    for (; at + STRIPE_BYTES <= bytes.length; at += STRIPE_BYTES) {
      a = round(a, view.getInt32(at, true));
      b = round(b, view.getInt32(at + 4, true));
      c = round(c, view.getInt32(at + 8, true));
      d = round(d, view.getInt32(at + 12, true));
    }
    this.#lanes = [a, b, c, d];
    this.#tail = bytes.subarray(at);
    this.#length += chunk.length;
    return this;
  }

  /** As uint32. */
  digest(): number {
    const [a, b, c, d] = this.#lanes;
    const tail = this.#tail;
    const merged = rotate(a, 1) + rotate(b, 7) + rotate(c, 12) + rotate(d, 18);
    let hash = (this.#length < STRIPE_BYTES ? PRIME_5 : merged) + this.#length;
    let at = 0;
    for (; at + 4 <= tail.length; at += 4) {
      hash = Math.imul(rotate(hash + Math.imul(tail.readInt32LE(at), PRIME_3), 17), PRIME_4);
    }
    for (; at < tail.length; at++) {
      hash = Math.imul(rotate(hash + Math.imul(tail.readUInt8(at), PRIME_5), 11), PRIME_1);
    }
    hash = Math.imul(hash ^ (hash >>> 15), PRIME_2);
    hash = Math.imul(hash ^ (hash >>> 13), PRIME_3);
    return (hash ^ (hash >>> 16)) >>> 0;
  }
}

function round(lane: number, input: number): number {
  return Math.imul(rotate(lane + Math.imul(input, PRIME_2), 13), PRIME_1);
}

function rotate(value: number, bits: number): number {
  return (value << bits) | (value >>> (32 - bits));
}
