/** Writes AMQP's big-endian primitives into a growing buffer. */
import { GrowingBuffer } from '../../base/growing-buffer.js';
import { isBinary, SHORT_STRING_BYTES_MAX } from './short-string.js';

export class Writer extends GrowingBuffer {
  octet(value: number): void {
    const at = this.reserve(1);
    this.bytes[at] = value;
  }

  short(value: number): void {
    const at = this.reserve(2);
    this.bytes.writeUInt16BE(value, at);
  }

  long(value: number): void {
    const at = this.reserve(4);
    this.bytes.writeUInt32BE(value, at);
  }

  longlong(value: number): void {
    this.long(Math.floor(value / 2 ** 32));
    this.long(value >>> 0);
  }

  timestamp(value: bigint): void {
    const at = this.reserve(8);
    this.bytes.writeBigUInt64BE(value, at);
  }

  /** Longer text is cut after the last whole character that fits. */
  shortstr(text: string): void {
    const bytesMax = Math.min(3 * text.length, SHORT_STRING_BYTES_MAX);
    const at = this.reserve(1 + bytesMax);
    // Copying ASCII here is cheaper than a call into the native encoder.
    const asciiMax = Math.min(text.length, bytesMax);
    let count = 0;
    for (; count < asciiMax && text.charCodeAt(count) < 0x80; count++) {
      this.bytes[at + 1 + count] = text.charCodeAt(count);
    }
    if (count < asciiMax) {
      count = this.bytes.write(text, at + 1, bytesMax, isBinary(text) ? 'latin1' : 'utf8');
    }
    this.bytes[at] = count;
    this.length = at + 1 + count;
  }

  longstr(bytes: Uint8Array): void {
    this.long(bytes.length);
    this.raw(bytes);
  }
}
