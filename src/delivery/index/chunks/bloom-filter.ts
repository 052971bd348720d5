/**
 * A Bloom filter over 40-bit hashes, with about one false positive in a thousand. All bits of a
 * hash lie in one cache line. Pure.
 */
const BLOCK_BYTES = 64;
const HASHES_PER_BLOCK = 32;
const PROBES = 8;

export function buildBloomFilter(count: number, hashAt: (index: number) => number): Uint8Array {
  const filter = new Uint8Array(Math.ceil(count / HASHES_PER_BLOCK) * BLOCK_BYTES);
  for (let index = 0; index < count; index++) {
    const hash = hashAt(index);
    for (let probe = 0; probe < PROBES; probe++) {
      const bit = bitOf(filter, hash, probe);
      filter[bit >>> 3] = (filter[bit >>> 3] as number) | (1 << (bit & 7));
    }
  }
  return filter;
}

export function mayContain(filter: Uint8Array, hash: number): boolean {
  for (let probe = 0; probe < PROBES; probe++) {
    const bit = bitOf(filter, hash, probe);
    if (((filter[bit >>> 3] as number) & (1 << (bit & 7))) === 0) return false;
  }
  return true;
}

function bitOf(filter: Uint8Array, hash: number, probe: number): number {
  const block = Math.floor((hash / 2 ** 40) * (filter.length / BLOCK_BYTES));
  const mixed = Math.imul((hash | 0) + probe, 0x9e3779b1);
  return block * BLOCK_BYTES * 8 + (Math.imul(mixed ^ (mixed >>> 15), 0x85ebca6b) >>> 23);
}
