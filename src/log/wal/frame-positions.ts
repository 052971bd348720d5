/**
 * Enumerates candidate frame positions when searching a WAL file past an invalid frame. The files
 * are mostly zero-filled, so zero blocks are skipped. That never skips a frame, whose first eight
 * bytes contain a nonzero length. Pure.
 */

export const ZERO_BLOCK_BYTES = 4096;
const ZEROS = Buffer.alloc(ZERO_BLOCK_BYTES);
const STEP = 8;

/** The next candidate after `at`. `isZeroBlock` tests for a full block of zeros at `start`. */
export function nextFramePosition(at: number, isZeroBlock: (start: number) => boolean): number {
  let next = at + STEP;
  while (next % ZERO_BLOCK_BYTES === 0 && isZeroBlock(next)) next += ZERO_BLOCK_BYTES;
  return next;
}

export function isZeroBlockOf(bytes: Uint8Array, start: number): boolean {
  const end = start + ZERO_BLOCK_BYTES;
  return end <= bytes.length && ZEROS.compare(bytes, start, end) === 0;
}
