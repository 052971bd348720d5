/**
 * Plain msgpack, written value by value into one buffer that is used again and again: what links
 * say many times a turn makes no garbage. Promise: any msgpack reader understands it, and takes the
 * numbers for what they were. Thread: its owner's.
 *
 *     begin ─▶ integer, flag, text, blob, value, begin … end ─▶ end
 */
import { Packr } from 'msgpackr/pack';
import { writeUint32 } from '../../base/int64.js';

const BYTES_MIN = 1 << 10;
/** A larger buffer is given back when it has been written once. */
const BYTES_KEPT_MAX = 64 << 10;
/** Token and length of a list or of bytes, at most. */
const HEAD_BYTES_MAX = 5;
const packr = new Packr({ useRecords: false });

export class WireWriter {
  /** The first bytes are left to the owner. */
  readonly #startsAt: number;
  #bytes = Buffer.allocUnsafeSlow(BYTES_MIN);
  #length: number;
  /** Values so far of the list that is open, and of those around it. */
  #count = 0;
  readonly #outer: number[] = [];

  constructor(startsAt = 0) {
    this.#startsAt = startsAt;
    this.#length = startsAt;
  }

  /** What was written, and the owner's bytes before it. Good until the next call. */
  get bytes(): Uint8Array {
    return this.#bytes.subarray(0, this.#length);
  }

  get length(): number {
    return this.#length;
  }

  clear(): void {
    if (this.#bytes.length > BYTES_KEPT_MAX) this.#bytes = Buffer.allocUnsafeSlow(BYTES_MIN);
    this.#length = this.#startsAt;
    this.#count = 0;
    // Nothing is open but where a connection ended in the middle, and to say so is not cheap.
    if (this.#outer.length > 0) this.#outer.length = 0;
  }

  /** Opens a list; its length is known at its {@link end}. */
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

  /** Any plain value. */
  value(value: unknown): void {
    const packed = packr.pack(value);
    this.#count++;
    const at = this.#take(packed.length);
    this.#bytes.set(packed, at);
  }

  /** Token and length; returns where that many bytes belong. */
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
