/**
 * Small seeded random source (xoshiro128**, public domain algorithm by Blackman and Vigna). Raft's
 * election jitter and every test draw from one, so that a run repeats from its seed.
 */

export class Prng {
  // Fields take less memory than an array, and each of thousands of replicas has a generator.
  #a: number;
  #b: number;
  #c: number;
  #d: number;

  constructor(seed: number) {
    // splitmix32 spreads a small seed over the whole state.
    this.#a = spread(seed, 1);
    this.#b = spread(seed, 2);
    this.#c = spread(seed, 3);
    this.#d = spread(seed, 4);
  }

  /** Uniform 32-bit unsigned integer. */
  uint32(): number {
    const result = Math.imul(rotateLeft(Math.imul(this.#b, 5), 7), 9) >>> 0;
    const t = this.#b << 9;
    const c = this.#c ^ this.#a;
    const d = this.#d ^ this.#b;
    this.#b ^= c;
    this.#a ^= d;
    this.#c = c ^ t;
    this.#d = rotateLeft(d, 11);
    return result;
  }

  /** Uniform in [0, 1). */
  float(): number {
    return this.uint32() / 2 ** 32;
  }

  /** Uniform integer in [from, to). */
  int(from: number, to: number): number {
    return from + Math.floor(this.float() * (to - from));
  }

  /** True with probability `p`. */
  chance(p: number): boolean {
    return this.float() < p;
  }

  /** One element of a non-empty list. */
  pick<T>(items: readonly T[]): T {
    return items[this.int(0, items.length)] as T;
  }

  /** Derives an independent generator, so that one user's draws do not affect another's. */
  fork(): Prng {
    return new Prng(this.uint32());
  }
}

function rotateLeft(x: number, k: number): number {
  return (x << k) | (x >>> (32 - k));
}

/** The `i`th output of splitmix32, counting from 1. */
function spread(seed: number, i: number): number {
  const z = (seed + Math.imul(i, 0x9e3779b9)) | 0;
  let t = z ^ (z >>> 16);
  t = Math.imul(t, 0x21f0aaad);
  t ^= t >>> 15;
  t = Math.imul(t, 0x735a2d97);
  return t ^ (t >>> 15);
}
