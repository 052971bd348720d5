/** The output buffer of an encoder. */

export class GrowingBuffer {
  /** Replaced when it grows, so read it after {@link reserve}. */
  bytes: Buffer;
  length = 0;

  constructor(capacity = 128) {
    this.bytes = Buffer.allocUnsafe(capacity);
  }

  /** Returns the position of `count` new bytes, which the caller must fill. */
  reserve(count: number): number {
    const start = this.length;
    this.length += count;
    if (this.length > this.bytes.length) {
      const grown = Buffer.allocUnsafe(2 * this.length);
      this.bytes.copy(grown, 0, 0, start);
      this.bytes = grown;
    }
    return start;
  }

  raw(bytes: Uint8Array): void {
    const at = this.reserve(bytes.length);
    this.bytes.set(bytes, at);
  }

  /** Fills four reserved bytes with the number of bytes written after them, big-endian. */
  fillSize(at: number): void {
    this.bytes.writeUInt32BE(this.length - at - 4, at);
  }

  written(): Buffer {
    return this.bytes.subarray(0, this.length);
  }
}
