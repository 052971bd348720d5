/** The decrypted input of one connection. Memory grows as bytes arrive, never from a length. */

/** Smaller chunks are merged, because each costs a few hundred bytes of heap. */
const CHUNK_BYTES_MIN = 2_048;

export class InboundQueue {
  readonly #chunks: Buffer[] = [];
  #start = 0;
  #bytes = 0;

  get bytes(): number {
    return this.#bytes;
  }

  /** The position of the next byte in the first chunk. */
  get start(): number {
    return this.#start;
  }

  push(chunk: Buffer): void {
    const chunks = this.#chunks;
    const last = chunks.at(-1);
    this.#bytes += chunk.length;
    if (last === undefined || last.length + chunk.length > CHUNK_BYTES_MIN) chunks.push(chunk);
    else chunks[chunks.length - 1] = Buffer.concat([last, chunk]);
  }

  /** The first chunk, if it holds all of the next `length` bytes. */
  contiguous(length: number): Buffer | undefined {
    const first = this.#chunks[0];
    return first !== undefined && first.length - this.#start >= length ? first : undefined;
  }

  /** Requires four queued bytes. */
  peekInt32(): number {
    const bytes = this.contiguous(4) ?? Buffer.concat(this.#chunks, this.#start + 4);
    return bytes.readInt32BE(this.#start);
  }

  /** Removes `length` bytes, and copies them to `target` if there is one. */
  consume(length: number, target?: Buffer, targetStart = 0): void {
    let emptied = 0;
    for (let done = 0; done < length; ) {
      const chunk = this.#chunks[emptied] as Buffer;
      const end = Math.min(chunk.length, this.#start + length - done);
      if (target !== undefined) chunk.copy(target, targetStart + done, this.#start, end);
      done += end - this.#start;
      this.#start = end === chunk.length ? 0 : end;
      if (end === chunk.length) emptied++;
    }
    if (emptied > 0) this.#chunks.splice(0, emptied);
    this.#bytes -= length;
  }
}
