/**
 * The decrypted input of one connection, in blocks that the thread reuses. Memory grows as bytes
 * arrive, never from a length, and an empty queue holds none.
 *
 * Consumed bytes stay intact until the next `push` to any queue. Sockets are read only between
 * turns, so a frame is valid until the end of its turn.
 */
import { RECORD_BYTES_MAX } from './record-reader.js';

const BLOCK_BYTES = RECORD_BYTES_MAX;
const SPARE_BLOCKS_MAX = (8 << 20) / BLOCK_BYTES;

const spare: Buffer[] = [];

export class InboundQueue {
  /** Invariant: only the last block has free space, and each has unconsumed bytes. */
  readonly #blocks: Buffer[] = [];
  #start = 0;
  #bytes = 0;

  get bytes(): number {
    return this.#bytes;
  }

  /** The position of the next byte in the first block. */
  get start(): number {
    return this.#start;
  }

  /** Copies the first `length` bytes of `source`. */
  push(source: Buffer, length: number): void {
    for (let done = 0; done < length; ) {
      const end = (this.#start + this.#bytes) % BLOCK_BYTES;
      if (end === 0) this.#blocks.push(spare.pop() ?? Buffer.allocUnsafeSlow(BLOCK_BYTES));
      const count = source.copy(this.#blocks.at(-1) as Buffer, end, done, length);
      this.#bytes += count;
      done += count;
    }
  }

  /** The first block, if it holds all of the next `length` queued bytes. */
  contiguous(length: number): Buffer | undefined {
    return this.#start + length <= BLOCK_BYTES ? this.#blocks[0] : undefined;
  }

  /** Requires four queued bytes. */
  peekInt32(): number {
    const bytes = this.contiguous(4) ?? Buffer.concat(this.#blocks.slice(0, 2), this.#start + 4);
    return bytes.readInt32BE(this.#start);
  }

  /** Removes `length` bytes, and copies them to `target` if there is one. */
  consume(length: number, target?: Buffer): void {
    for (let done = 0; done < length; ) {
      const block = this.#blocks[0] as Buffer;
      const count = Math.min(length - done, BLOCK_BYTES - this.#start);
      if (target !== undefined) block.copy(target, done, this.#start, this.#start + count);
      done += count;
      this.#start += count;
      this.#bytes -= count;
      if (this.#start < BLOCK_BYTES && this.#bytes > 0) return;
      this.#start = 0;
      this.#blocks.shift();
      if (spare.length < SPARE_BLOCKS_MAX) spare.push(block);
    }
  }
}
