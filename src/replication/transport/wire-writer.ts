/**
 * Writes standard msgpack one value at a time into a reused buffer, so that frequent messages
 * allocate nothing.
 *
 *     begin ─▶ integer, flag, text, blob, value, begin … end ─▶ end
 */
import { Packr } from 'msgpackr/pack';
import { writeUint32 } from '../../base/int64.js';

const BYTES_MIN = 1 << 10;
/** A larger buffer is released after one use. */
const BYTES_KEPT_MAX = 64 << 10;
/** The type byte and length of an array, string or binary value. */
const HEAD_BYTES_MAX = 5;
const packr = new Packr({ useRecords: false });

export class WireWriter {
  /** The bytes before this position are reserved for the caller's header. */
  readonly #startsAt: number;
  #bytes = Buffer.allocUnsafeSlow(BYTES_MIN);
  #length: number;
  /** The number of values in the current array. #outer is the stack of enclosing arrays. */
  #count = 0;
  readonly #outer: number[] = [];

  constructor(startsAt = 0) {
    this.#startsAt = startsAt;
    this.#length = startsAt;
  }

  /** The output, including the reserved bytes. Valid until the next call. */
  get bytes(): Uint8Array {
    return this.#bytes.subarray(0, this.#length);
  }

  /** The whole buffer, until the next call. */
  get buffer(): Uint8Array {
    return this.#bytes;
  }

  get length(): number {
    return this.#length;
  }

  clear(): void {
    if (this.#bytes.length > BYTES_KEPT_MAX) this.#bytes = Buffer.allocUnsafeSlow(BYTES_MIN);
    this.#length = this.#startsAt;
    this.#count = 0;
    // Setting the length is slow, and only needed if a connection closed in the middle of a frame.
    if (this.#outer.length > 0) this.#outer.length = 0;
  }

  /** Opens an array. {@link end} fills in its length. */
  begin(): void {
    this.#outer.push(this.#count + 1, this.#length);
    const at = this.#take(HEAD_BYTES_MAX);
    this.#bytes[at] = 0xdd;
    this.#count = 0;
  }

  end(): void {
    const at = this.#outer.pop() as number;
    writeUint32(this.#bytes, this.#count, at + 1);
    this.#count = this.#outer.pop() as number;
  }

  /** A safe integer. */
  integer(value: number): void {
    this.#count++;
    if (value >= -32 && value < 0x80) {
      const at = this.#take(1);
      this.#bytes[at] = value;
    } else if (value >= 0 && value < 2 ** 32) {
      const at = this.#take(5);
      this.#bytes[at] = 0xce;
      writeUint32(this.#bytes, value, at + 1);
    } else {
      const at = this.#take(9);
      this.#bytes[at] = 0xcb;
      this.#bytes.writeDoubleBE(value, at + 1);
    }
  }

  flag(value: boolean): void {
    this.#count++;
    const at = this.#take(1);
    this.#bytes[at] = value ? 0xc3 : 0xc2;
  }

  text(value: string): void {
    this.#count++;
    const length = Buffer.byteLength(value);
    const at = this.#head(0xdb, length);
    this.#bytes.write(value, at, 'utf8');
  }

  blob(value: Uint8Array): void {
    this.#count++;
    const at = this.#head(0xc6, value.length);
    this.#bytes.set(value, at);
  }

  /** Adds a binary value of under 256 bytes, and returns where to write it in {@link buffer}. */
  reserveBlob(length: number): number {
    this.#count++;
    const at = this.#take(2 + length);
    this.#bytes[at] = 0xc4;
    this.#bytes[at + 1] = length;
    return at + 2;
  }

  /** Any plain value. */
  value(value: unknown): void {
    const packed = packr.pack(value);
    this.#count++;
    const at = this.#take(packed.length);
    this.#bytes.set(packed, at);
  }

  /** Writes the type byte and length, and returns the position of the contents. */
  #head(token: number, length: number): number {
    const at = this.#take(HEAD_BYTES_MAX + length);
    this.#bytes[at] = token;
    writeUint32(this.#bytes, length, at + 1);
    return at + HEAD_BYTES_MAX;
  }

  #take(length: number): number {
    const at = this.#length;
    this.#length += length;
    if (this.#length > this.#bytes.length) this.#grow(at);
    return at;
  }

  #grow(used: number): void {
    const larger = Buffer.allocUnsafeSlow(Math.max(this.#length, 2 * this.#bytes.length));
    larger.set(this.#bytes.subarray(0, used));
    this.#bytes = larger;
  }
}
