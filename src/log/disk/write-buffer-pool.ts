/**
 * Copies buffered writes into pooled blocks. A copy is valid until it is released.
 *
 * Allocating a Buffer per write makes V8 run a full collection about every 64 MB. With a slow disk
 * that measured ten collections per second and a quarter of the CPU time.
 */

/** Fits a batch of the default maximum size, with slack for fragmentation. */
const BLOCK_BYTES = 2 << 20;
/** Free blocks retained when idle. */
const SPARES_MIN = 4;

type Block = { readonly bytes: Buffer; usedBytes: number; copies: number };

export type PooledCopy = { readonly bytes: Buffer; readonly block: Block };

export class WriteBufferPool {
  /** The block being filled. */
  #current: Block | null = null;
  readonly #spares: Block[] = [];
  #joined = Buffer.alloc(0);

  copy(bytes: Uint8Array): PooledCopy {
    const { length } = bytes;
    const block = this.#blockWith(length);
    const copy = block.bytes.subarray(block.usedBytes, block.usedBytes + length);
    copy.set(bytes);
    block.usedBytes += length;
    block.copies += 1;
    return { bytes: copy, block };
  }

  release({ block }: PooledCopy): void {
    block.copies -= 1;
    if (block.copies > 0) return;
    block.usedBytes = 0;
    if (block !== this.#current && block.bytes.length === BLOCK_BYTES) this.#spares.push(block);
  }

  /** Concatenates copies. The result is valid until the next call. */
  join(copies: readonly PooledCopy[]): Buffer {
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

  /** Frees excess blocks once the backlog has drained. */
  shrink(): void {
    this.#spares.length = Math.min(this.#spares.length, SPARES_MIN);
  }

  #blockWith(length: number): Block {
    const current = this.#current;
    if (current !== null && current.usedBytes + length <= current.bytes.length) return current;
    // An oversized write gets its own block.
    if (length > BLOCK_BYTES) return newBlock(length);
    this.#current = this.#spares.pop() ?? newBlock(BLOCK_BYTES);
    return this.#current;
  }
}

function newBlock(length: number): Block {
  return { bytes: Buffer.allocUnsafeSlow(length), usedBytes: 0, copies: 0 };
}
