/**
 * Where a frame of a write-ahead log may begin, for whoever looks for one behind a break. The files
 * are made of zeros and mostly still are; those are passed a block at a time. Promise: no frame is
 * passed, because its length is in its first eight bytes and never zero. Pure.
 */

export const ZERO_BLOCK_BYTES = 4096;
const ZEROS = Buffer.alloc(ZERO_BLOCK_BYTES);
const STEP = 8;

/** The next place behind `at`. `isZeroBlock`: a whole block lies at `start`, and nothing in it. */
export function nextFramePlace(at: number, isZeroBlock: (start: number) => boolean): number {
  let next = at + STEP;
  while (next % ZERO_BLOCK_BYTES === 0 && isZeroBlock(next)) next += ZERO_BLOCK_BYTES;
  return next;
}

export function isZeroBlockOf(bytes: Uint8Array, start: number): boolean {
  const end = start + ZERO_BLOCK_BYTES;
  return end <= bytes.length && ZEROS.compare(bytes, start, end) === 0;
}
