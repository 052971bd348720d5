/** Unparsed input. Bytes are never overwritten, so the views that it returns stay valid. */

const EMPTY = Buffer.alloc(0);

export class InputBuffer {
  #bytes = EMPTY;
  #start = 0;
  #end = 0;

  get length(): number {
    return this.#end - this.#start;
  }

  /** Copies the chunk. */
  push(chunk: Uint8Array): void {
    if (this.#end + chunk.length > this.#bytes.length) {
      const grown = Buffer.allocUnsafe(2 * this.length + chunk.length);
      this.#end = this.#bytes.copy(grown, 0, this.#start, this.#end);
      this.#start = 0;
      this.#bytes = grown;
    }
    this.#bytes.set(chunk, this.#end);
    this.#end += chunk.length;
  }

  peek(): Buffer {
    return this.#bytes.subarray(this.#start, this.#end);
  }

  /** Null if fewer bytes have arrived. */
  take(count: number): Buffer | null {
    if (count > this.length) return null;
    const taken = this.#bytes.subarray(this.#start, this.#start + count);
    this.#start += count;
    if (this.length === 0) [this.#bytes, this.#start, this.#end] = [EMPTY, 0, 0];
    return taken;
  }
}
