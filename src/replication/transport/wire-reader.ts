/**
 * Takes plain msgpack that a peer sent value by value, in the order in which it must have been
 * written. Promise: never a throw and never more work than there are bytes; from the first value
 * that is another one than was asked for, or lacks, everything is a fault. Thread: its owner's.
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
  /** Values still to come in the list that is open. */
  #left = 1;
  #isFaulty = false;

  /** One value lies in [start, end). */
  constructor(bytes: Uint8Array, start: number, end: number) {
    this.#bytes = Buffer.isBuffer(bytes) ? bytes : asBuffer(bytes);
    this.#at = start;
    this.#end = end;
  }

  get isFaulty(): boolean {
    return this.#isFaulty;
  }

  /** The one value was read, without a fault, and nothing lies behind it. */
  get isWhole(): boolean {
    return !this.#isFaulty && this.#left === 0 && this.#at === this.#end;
  }

  /** The open list holds no more values. */
  get isAtEnd(): boolean {
    return this.#left === 0;
  }

  /** Values still to come in the open list. */
  get left(): number {
    return this.#left;
  }

  /** Opens the list that comes next; returns what its {@link end} wants to have. */
  begin(): number {
    const token = this.#token();
    const outer = this.#left;
    if (token >= 0x90 && token < 0xa0) this.#left = token & 0x0f;
    else if (token === 0xdc) this.#left = this.#length(2);
    else if (token === 0xdd) this.#left = this.#length(4);
    else this.fail();
    return outer;
  }

  /** Whoever wrote the open list wrote nothing that was not asked for. */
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

  /** Bytes of the frame itself, not a copy. */
  blob(): Uint8Array {
    const length = this.#sizeOf(this.#token(), 0xc4);
    const at = this.#take(length);
    return this.#isFaulty ? NOTHING : this.#bytes.subarray(at, at + length);
  }

  /** Any plain value, a copy of its own. */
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

  /** First byte of the next value of the open list; after a fault one that means nothing. */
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

  /** Length behind one of three tokens that follow each other, for 1, 2 and 4 bytes. */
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
