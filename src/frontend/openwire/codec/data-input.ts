/** Reads what Java's DataOutput writes. Every failure is a MalformedError. */
import { MalformedError } from './malformed-error.js';
import { decodeModified } from './modified-utf8.js';

/** Real commands and bodies nest three or four levels deep. */
const DEPTH_MAX = 32;
/** A value can take one byte on the wire, and far more in memory. */
const VALUES_MAX = 1 << 20;

export class DataInput {
  readonly #bytes: Buffer;
  #position = 0;
  #values = 0;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  get isAtEnd(): boolean {
    return this.#position === this.#bytes.length;
  }

  /** Call it for each structure or primitive, to bound their number and nesting. */
  countValue(depth: number): void {
    if (depth > DEPTH_MAX) throw new MalformedError(`values nest over ${DEPTH_MAX} levels deep`);
    if (++this.#values > VALUES_MAX) throw new MalformedError(`over ${VALUES_MAX} values`);
  }

  boolean(): boolean {
    return this.#bytes[this.#skip(1)] !== 0;
  }

  byte(): number {
    return ((this.#bytes[this.#skip(1)] as number) << 24) >> 24;
  }

  short(): number {
    return this.#bytes.readInt16BE(this.#skip(2));
  }

  int(): number {
    return this.#bytes.readInt32BE(this.#skip(4));
  }

  /** Rounds beyond 2^53, which no id or time reaches. */
  long(): number {
    return this.int() * 2 ** 32 + (this.int() >>> 0);
  }

  /** A view of the input. */
  raw(count: number): Buffer {
    return this.#bytes.subarray(this.#skip(count), this.#position);
  }

  utf(count = this.short() & 0xffff): string {
    const bytes = this.#bytes;
    const start = this.#skip(count);
    const end = this.#position;
    let at = start;
    while (at < end && (bytes[at] as number) < 0x80) at++;
    if (at === end) return bytes.toString('latin1', start, end);
    return decodeModified(bytes.subarray(start, end));
  }

  expectEnd(): void {
    if (!this.isAtEnd) throw new MalformedError('unexpected bytes after the last field');
  }

  #skip(count: number): number {
    const start = this.#position;
    if (count < 0 || count > this.#bytes.length - start) {
      throw new MalformedError('a field is truncated');
    }
    this.#position += count;
    return start;
  }
}
