/**
 * Copies of bytes that wait to be written, in blocks that are used again. Promise: a copy stays as
 * it is until it is given back. Thread: its owner's.
 *
 * Why not a buffer for each: V8 goes through its whole heap whenever some 64 MB of new ones were
 * made, which came to ten times a second and a quarter of the processors while a disk was slow.
 */

/** Room for a batch of the usual largest size, and for the ends that stay empty. */
const BLOCK_BYTES = 2 << 20;
/** Blocks that stay while nothing waits. */
const SPARES_MIN = 4;

type Block = { readonly bytes: Buffer; usedBytes: number; copies: number };

export type WaitingCopy = { readonly bytes: Buffer; readonly block: Block };

export class WaitingBytes {
  /** Takes the next copies. */
  #current: Block | null = null;
  readonly #spares: Block[] = [];
  #joined = Buffer.alloc(0);

  copy(bytes: Uint8Array): WaitingCopy {
    const { length } = bytes;
    const block = this.#blockWith(length);
    const copy = block.bytes.subarray(block.usedBytes, block.usedBytes + length);
    copy.set(bytes);
    block.usedBytes += length;
    block.copies += 1;
    return { bytes: copy, block };
  }

  /** Nobody looks at the copy any more. */
  giveBack({ block }: WaitingCopy): void {
    block.copies -= 1;
    if (block.copies > 0) return;
    block.usedBytes = 0;
    if (block !== this.#current && block.bytes.length === BLOCK_BYTES) this.#spares.push(block);
  }

  /** Copies that lie one behind the other in a file, as one; good until the next call. */
  join(copies: readonly WaitingCopy[]): Buffer {
    const [first] = copies;
    if (copies.length === 1 && first !== undefined) return first.bytes;
    const length = copies.reduce((sum, { bytes }) => sum + bytes.length, 0);
    if (this.#joined.length < length) this.#joined = Buffer.allocUnsafeSlow(2 * length);
    let at = 0;
    for (const { bytes } of copies) {
      this.#joined.set(bytes, at);
      at += bytes.length;
    }
    return this.#joined.subarray(0, length);
  }

  /** Nothing waits any more: lets go of what a slow disk had made it take. */
  shrink(): void {
    this.#spares.length = Math.min(this.#spares.length, SPARES_MIN);
  }

  #blockWith(length: number): Block {
    const current = this.#current;
    if (current !== null && current.usedBytes + length <= current.bytes.length) return current;
    // What does not fit into a block gets one of its own, and the current one goes on.
    if (length > BLOCK_BYTES) return newBlock(length);
    this.#current = this.#spares.pop() ?? newBlock(BLOCK_BYTES);
    return this.#current;
  }
}

function newBlock(length: number): Block {
  return { bytes: Buffer.allocUnsafeSlow(length), usedBytes: 0, copies: 0 };
}
