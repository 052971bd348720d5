/** Writes what Java's DataInput reads. */
import { GrowingBuffer } from '../../../base/growing-buffer.js';
import { encodeModified } from './modified-utf8.js';

const UTF_BYTES_MAX = 0xffff;
/** This many code units always fit into {@link UTF_BYTES_MAX}. */
export const UTF_LENGTH_SAFE = UTF_BYTES_MAX / 3;

export class DataOutput extends GrowingBuffer {
  byte(value: number): void {
    const at = this.reserve(1);
    this.bytes[at] = value;
  }

  short(value: number): void {
    this.byte(value >> 8);
    this.byte(value);
  }

  int(value: number): void {
    const at = this.reserve(4);
    this.bytes.writeInt32BE(value | 0, at);
  }

  long(value: number): void {
    this.int(Math.min(Math.floor(value / 2 ** 32), 2 ** 31 - 1));
    this.int(value);
  }

  /** Truncates what does not fit. Only another protocol can have written such a string. */
  utf(text: string): void {
    if (text.length <= UTF_BYTES_MAX && this.#ascii(text)) return;
    let bytes = encodeModified(text);
    if (bytes.length > UTF_BYTES_MAX) bytes = encodeModified(text.slice(0, UTF_LENGTH_SAFE));
    this.short(bytes.length);
    this.raw(bytes);
  }

  /** Ids and names are short, so copying them here is cheaper than a native call. */
  #ascii(text: string): boolean {
    const start = this.length;
    this.short(text.length);
    const at = this.reserve(text.length);
    const { bytes } = this;
    for (let i = 0; i < text.length; i++) {
      const unit = text.charCodeAt(i);
      if (unit === 0 || unit >= 0x80) {
        this.length = start;
        return false;
      }
      bytes[at + i] = unit;
    }
    return true;
  }
}

/** Refers to large byte arrays instead of copying them. */
export class SplitOutput extends DataOutput {
  readonly #sharedBytesMin: number;
  readonly #gaps: { readonly at: number; readonly bytes: Uint8Array }[] = [];

  constructor(sharedBytesMin: number) {
    super();
    this.#sharedBytesMin = sharedBytesMin;
  }

  override raw(bytes: Uint8Array): void {
    if (bytes.length < this.#sharedBytesMin) super.raw(bytes);
    else this.#gaps.push({ at: this.length, bytes });
  }

  parts(): Uint8Array[] {
    const parts: Uint8Array[] = [];
    let start = 0;
    for (const { at, bytes } of this.#gaps) {
      parts.push(this.bytes.subarray(start, at), bytes);
      start = at;
    }
    return [...parts, this.bytes.subarray(start, this.length)];
  }
}
