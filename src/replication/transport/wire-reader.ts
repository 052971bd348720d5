/**
 * Reads untrusted msgpack one value at a time, in the order that the caller expects. It never
 * throws, and its work is linear in the input. After a missing or mistyped value, every further
 * read fails.
 */
import { Packr } from 'msgpackr/pack';
import { asBuffer } from '../../base/as-buffer.js';
import { readUint32 } from '../../base/int64.js';
import { plainMsgpackEnd } from '../../base/plain-msgpack.js';

const packr = new Packr({ useRecords: false });
const NOTHING = new Uint8Array(0);

export class WireReader {
  readonly #bytes: Buffer;
  readonly #end: number;
  #at: number;
  /** Values remaining in the current array. */
  #left = 1;
  #isFaulty = false;

  /** [start, end) must hold exactly one value. */
  constructor(bytes: Uint8Array, start: number, end: number) {
    this.#bytes = Buffer.isBuffer(bytes) ? bytes : asBuffer(bytes);
    this.#at = start;
    this.#end = end;
  }

  /** The end of the last value that was read. */
  get position(): number {
    return this.#at;
  }

  get isFaulty(): boolean {
    return this.#isFaulty;
  }

  /** Whether the value was read without a fault or trailing bytes. */
  get isComplete(): boolean {
    return !this.#isFaulty && this.#left === 0 && this.#at === this.#end;
  }

  /** Whether the current array is exhausted. */
  get isAtEnd(): boolean {
    return this.#left === 0;
  }

  /** Values remaining in the current array. */
  get left(): number {
    return this.#left;
  }

  /** Enters an array. Pass the result to {@link end}. */
  begin(): number {
    const token = this.#token();
    const outer = this.#left;
    if (token >= 0x90 && token < 0xa0) this.#left = token & 0x0f;
    else if (token === 0xdc) this.#left = this.#length(2);
    else if (token === 0xdd) this.#left = this.#length(4);
    else this.fail();
    return outer;
  }

  /** Leaves the array. Unread values are a fault. */
  end(outer: number): void {
    if (this.#left !== 0) this.fail();
    else this.#left = outer;
  }

  /** A safe integer, `least` or more. */
  integer(least: number): number {
    const value = this.#number(this.#token());
    if (Number.isSafeInteger(value) && value >= least) return value;
    this.fail();
    return 0;
  }

  flag(): boolean {
    const token = this.#token();
    if (token !== 0xc2 && token !== 0xc3) this.fail();
    return token === 0xc3;
  }

  text(): string {
    const token = this.#token();
    const length = token >= 0xa0 && token < 0xc0 ? token & 0x1f : this.#sizeOf(token, 0xd9);
    const at = this.#take(length);
    return this.#isFaulty ? '' : this.#bytes.toString('utf8', at, at + length);
  }

  /** A view of the input, not a copy. */
  blob(): Uint8Array {
    const length = this.#sizeOf(this.#token(), 0xc4);
    const at = this.#take(length);
    return this.#isFaulty ? NOTHING : this.#bytes.subarray(at, at + length);
  }

  /** If the next value is binary and under 256 bytes, skips it and returns its start; else -1. */
  skipShortBlob(): number {
    if (this.#bytes[this.#at] !== 0xc4) return -1;
    this.#token();
    const at = this.#take(this.#length(1));
    return this.#isFaulty ? -1 : at;
  }

  /** Any plain value. It shares no memory with the input. */
  value(): unknown {
    const start = this.#at;
    const end = this.#isFaulty ? -1 : plainMsgpackEnd(this.#bytes, start, this.#end);
    if (end === -1 || this.#left-- === 0) {
      this.fail();
      return undefined;
    }
    this.#at = end;
    try {
      return packr.unpack(Buffer.from(this.#bytes.subarray(start, end)));
    } catch {
      this.fail();
      return undefined;
    }
  }

  fail(): void {
    this.#isFaulty = true;
    this.#left = 0;
    this.#at = this.#end;
  }

  /** The type byte of the next value, or msgpack's unused byte after a fault. */
  #token(): number {
    if (this.#left === 0 || this.#at >= this.#end) {
      this.fail();
      return 0xc1;
    }
    this.#left--;
    return this.#bytes[this.#at++] as number;
  }

  #number(token: number): number {
    if (token < 0x80) return token;
    if (token >= 0xe0) return token - 0x100;
    switch (token) {
      case 0xcc:
        return this.#length(1);
      case 0xcd:
        return this.#length(2);
      case 0xce:
        return this.#length(4);
      case 0xcb: {
        const at = this.#take(8);
        return this.#isFaulty ? Number.NaN : this.#bytes.readDoubleBE(at);
      }
      default:
        return Number.NaN;
    }
  }

  /** Reads a length of 1, 2 or 4 bytes, selected by three consecutive type bytes. */
  #sizeOf(token: number, first: number): number {
    if (token >= first && token <= first + 2) return this.#length(1 << (token - first));
    this.fail();
    return 0;
  }

  #length(size: number): number {
    const at = this.#take(size);
    if (this.#isFaulty) return 0;
    if (size === 4) return readUint32(this.#bytes, at);
    const first = this.#bytes[at] as number;
    return size === 1 ? first : first * 256 + (this.#bytes[at + 1] as number);
  }

  #take(length: number): number {
    const at = this.#at;
    if (length > this.#end - at) this.fail();
    else this.#at += length;
    return at;
  }
}
