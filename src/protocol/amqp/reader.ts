/** Reads AMQP's big-endian primitives. Reading past the end throws a FRAME_ERROR. */
import { AmqpError } from './amqp-error.js';
import { decodeShortString } from './short-string.js';

export class Reader {
  readonly bytes: Buffer;
  #position = 0;

  constructor(bytes: Buffer) {
    this.bytes = bytes;
  }

  get isAtEnd(): boolean {
    return this.#position === this.bytes.length;
  }

  /** Returns the position of the skipped bytes. */
  skip(count: number): number {
    const start = this.#position;
    if (count > this.bytes.length - start) throw new AmqpError('FRAME_ERROR', 'truncated field');
    this.#position += count;
    return start;
  }

  octet(): number {
    return this.bytes[this.skip(1)] as number;
  }

  short(): number {
    return this.bytes.readUInt16BE(this.skip(2));
  }

  long(): number {
    return this.bytes.readUInt32BE(this.skip(4));
  }

  /** Rounds above 2^53, which no valid size or delivery tag reaches. */
  longlong(): number {
    return this.long() * 2 ** 32 + this.long();
  }

  timestamp(): bigint {
    return this.bytes.readBigUInt64BE(this.skip(8));
  }

  shortstr(): string {
    const start = this.skip(this.octet());
    return start === this.#position ? '' : decodeShortString(this.bytes, start, this.#position);
  }

  /** A view of the input. */
  longstr(): Buffer {
    return this.bytes.subarray(this.skip(this.long()), this.#position);
  }

  expectEnd(): void {
    if (!this.isAtEnd) throw new AmqpError('FRAME_ERROR', 'unexpected bytes after the last field');
  }
}
