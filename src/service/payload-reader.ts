/**
 * A forward-only cursor over the decompressed payload of a batch. It holds only the bytes around
 * its position, and lets the event loop run between chunks. Any thread.
 */
import { Buffer } from 'node:buffer';
import { setImmediate } from 'node:timers/promises';
import { LograftError } from '../base/errors.js';
import { VarintReader } from '../records/varint.js';

export const VARINT_BYTES_MAX = 10;
/** Small enough that a slice, escaped as JSON, is not a large object for V8. */
const SLICE_BYTES = 16 << 10;
const SLICES_PER_TURN = 16;

export class PayloadReader {
  /** The bytes in memory. Callers may read from it directly; {@link fill} replaces it. */
  window: VarintReader;
  #windowStart = 0;
  #chunks: AsyncGenerator<Uint8Array> | null;

  constructor(source: Uint8Array | AsyncGenerator<Uint8Array>) {
    const isWhole = source instanceof Uint8Array;
    const bytes = isWhole ? source : new Uint8Array();
    this.window = new VarintReader(bytes, 0, bytes.length);
    this.#chunks = isWhole ? null : source;
  }

  /** In the decompressed payload. */
  get position(): number {
    return this.#windowStart + this.window.at;
  }

  get available(): number {
    return this.window.end - this.window.at;
  }

  /** Makes `length` bytes available in the window, or as many as the payload has left. */
  async fill(length: number): Promise<void> {
    let total = this.available;
    if (total >= length || this.#chunks === null) return;
    const parts = total === 0 ? [] : [this.window.bytes.subarray(this.window.at)];
    while (total < length) {
      const next = await this.#chunks.next();
      if (next.done === true) break;
      parts.push(next.value);
      total += next.value.length;
      await setImmediate();
    }
    const bytes = parts.length === 1 ? (parts[0] as Uint8Array) : Buffer.concat(parts);
    this.#windowStart = this.position;
    this.window = new VarintReader(bytes, 0, total);
  }

  async varint(): Promise<number> {
    if (this.available < VARINT_BYTES_MAX) await this.fill(VARINT_BYTES_MAX);
    return this.window.next();
  }

  /** The next `length` bytes; none if it is negative. Throws CORRUPT at the end of the payload. */
  async *slices(length: number): AsyncGenerator<Uint8Array> {
    for (let left = length, count = 1; left > 0; count++) {
      const bytes = await this.#takeUpTo(Math.min(left, SLICE_BYTES));
      left -= bytes.length;
      yield bytes;
      if (count % SLICES_PER_TURN === 0) await setImmediate();
    }
  }

  /** Throws CORRUPT at the end of the payload. */
  async skipTo(position: number): Promise<void> {
    while (this.position < position) await this.#takeUpTo(position - this.position);
  }

  /** Releases the decompressor. */
  async close(): Promise<void> {
    await this.#chunks?.return(undefined);
    this.#chunks = null;
  }

  async #takeUpTo(length: number): Promise<Uint8Array> {
    await this.fill(1);
    if (this.available === 0) throw new LograftError('CORRUPT', 'a record ends after its batch');
    return this.window.take(Math.min(length, this.available)) as Uint8Array;
  }
}
