/**
 * A bounds-checked cursor over one frame. For any input, a read returns a value from within [start,
 * end) or throws {@link CodecError}. Declared counts and lengths are checked against the remaining
 * bytes before anything is allocated.
 */
import { assert } from '../../base/assert.js';

/** The input is malformed, or a value cannot be encoded. */
export class CodecError extends Error {
  override readonly name = 'CodecError';
}

/** Kafka's limit for both plain and compact strings. */
export const STRING_BYTES_MAX = 0x7fff;

/**
 * Limits the total array elements of a message, excluding int32 arrays. An empty element takes one
 * or two bytes on the wire but about fifty in memory, so one frame could otherwise use gigabytes.
 */
export const ELEMENTS_MAX = 2 ** 20;

/** A tag without a value: its number and its size. */
export const TAG_BYTES_MIN = 2;

export class Reader {
  readonly bytes: Buffer;
  /** Next byte to read; start <= position <= end. */
  position: number;
  readonly end: number;
  #elements = 0;

  constructor(bytes: Buffer, start: number, end: number) {
    assert(start >= 0 && start <= end && end <= bytes.length, 'frame outside its buffer', {
      start,
      end,
      bytes: bytes.length,
    });
    this.bytes = bytes;
    this.position = start;
    this.end = end;
  }

  int8(): number {
    return ((this.bytes[this.#take(1)] as number) << 24) >> 24;
  }

  int16(): number {
    const at = this.#take(2);
    return (((this.bytes[at] as number) << 24) >> 16) | (this.bytes[at + 1] as number);
  }

  int32(): number {
    return this.#int32At(this.#take(4));
  }

  /**
   * Clamps to the safe integer range. No valid offset, timestamp or id lies outside it, and
   * `Long.MAX_VALUE` still means "unlimited".
   */
  int64(): number {
    const at = this.#take(8);
    const value = this.#int32At(at) * 2 ** 32 + (this.#int32At(at + 4) >>> 0);
    if (value > Number.MAX_SAFE_INTEGER) return Number.MAX_SAFE_INTEGER;
    return value < Number.MIN_SAFE_INTEGER ? Number.MIN_SAFE_INTEGER : value;
  }

  float64(): number {
    return this.bytes.readDoubleBE(this.#take(8));
  }

  /** At most five bytes and 32 bits. */
  unsignedVarint(): number {
    let value = 0;
    for (let shift = 0; shift < 28; shift += 7) {
      const byte = this.bytes[this.#take(1)] as number;
      value |= (byte & 0x7f) << shift;
      if (byte < 0x80) return value;
    }
    const last = this.bytes[this.#take(1)] as number;
    if (last > 0x0f) throw this.#error('varint longer than 32 bits', this.position - 1);
    return (value | (last << 28)) >>> 0;
  }

  /** The length prefix of a string in non-flexible versions; -1 means null. */
  length16(): number {
    return this.#lengthOrNull(this.int16());
  }

  /** The length prefix of arrays, bytes and records in non-flexible versions; -1 means null. */
  length32(): number {
    return this.#lengthOrNull(this.int32());
  }

  /** The length prefix in flexible versions, encoded as a varint of length + 1 (KIP-482). */
  compactLength(): number {
    return this.unsignedVarint() - 1;
  }

  string(length: number): string {
    if (length > STRING_BYTES_MAX) throw this.#error(`string of ${length} bytes`, this.position);
    return this.text(length);
  }

  text(length: number): string {
    if (length === 0) return '';
    const at = this.#take(length);
    return this.bytes.toString('utf8', at, at + length);
  }

  uuid(): string {
    const at = this.#take(16);
    return this.bytes.toString('base64url', at, at + 16);
  }

  copy(length: number): Buffer {
    const at = this.#take(length);
    return Buffer.from(this.bytes.subarray(at, at + length));
  }

  /** Skips `length` bytes and returns their start position. */
  skip(length: number): number {
    return this.#take(length);
  }

  skipTags(): void {
    const count = this.unsignedVarint();
    this.checkCount(count, TAG_BYTES_MIN);
    for (let i = 0; i < count; i++) {
      this.unsignedVarint();
      this.skip(this.unsignedVarint());
    }
  }

  /** Checks a count against the remaining bytes. Call before allocating for it. */
  checkCount(count: number, elementBytesMin: number): void {
    if (count * elementBytesMin <= this.end - this.position) return;
    throw this.#error(
      `count ${count} does not fit ${this.end - this.position} bytes`,
      this.position,
    );
  }

  /** Takes `count` from the message's budget of elements. */
  spendElements(count: number): void {
    this.#elements += count;
    if (this.#elements <= ELEMENTS_MAX) return;
    throw this.#error(`more than ${ELEMENTS_MAX} array elements`, this.position);
  }

  #take(length: number): number {
    const at = this.position;
    if (length > this.end - at) {
      throw this.#error(`${length} bytes wanted, ${this.end - at} left`, at);
    }
    this.position = at + length;
    return at;
  }

  #int32At(at: number): number {
    const bytes = this.bytes;
    return (
      ((bytes[at] as number) << 24) |
      ((bytes[at + 1] as number) << 16) |
      ((bytes[at + 2] as number) << 8) |
      (bytes[at + 3] as number)
    );
  }

  #lengthOrNull(length: number): number {
    if (length < -1) throw this.#error(`negative length ${length}`, this.position);
    return length;
  }

  #error(what: string, at: number): CodecError {
    return new CodecError(`${what} at byte ${at}`);
  }
}
