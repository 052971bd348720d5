/** Reads MQTT's data types (section 1.5). Bytes are views of the packet. Throws MqttError. */
import { isUtf8 } from 'node:buffer';
import { malformed } from './reasons.js';

export const STRING_BYTES_MAX = 0xffff;

/** Whether MQTT allows these bytes as a string [MQTT-1.5.4-1, -2]. */
export function isValidString(bytes: Uint8Array): boolean {
  if (bytes.length > STRING_BYTES_MAX) return false;
  let bits = 0;
  for (let i = 0; i < bytes.length; i++) {
    const byte = bytes[i] as number;
    if (byte === 0) return false;
    bits |= byte;
  }
  return bits < 0x80 || isUtf8(bytes);
}

export class Reader {
  readonly #bytes: Buffer;
  #at: number;

  constructor(bytes: Buffer, at = 0) {
    this.#bytes = bytes;
    this.#at = at;
  }

  get left(): number {
    return this.#bytes.length - this.#at;
  }

  byte(): number {
    return this.#bytes[this.#advance(1)] as number;
  }

  uint16(): number {
    return this.#bytes.readUInt16BE(this.#advance(2));
  }

  uint32(): number {
    return this.#bytes.readUInt32BE(this.#advance(4));
  }

  varint(): number {
    let value = 0;
    for (let shift = 0; shift < 28; shift += 7) {
      const byte = this.byte();
      value |= (byte & 0x7f) << shift;
      if (byte < 0x80) return value;
    }
    throw malformed('a variable byte integer has more than four bytes');
  }

  take(count: number): Buffer {
    return this.#bytes.subarray(this.#advance(count), this.#at);
  }

  binary(): Buffer {
    return this.take(this.uint16());
  }

  /** A string, validated but not decoded. */
  text(): Buffer {
    const bytes = this.binary();
    if (!isValidString(bytes)) throw malformed('a string has invalid UTF-8 or a null character');
    return bytes;
  }

  string(): string {
    return this.text().toString();
  }

  #advance(count: number): number {
    if (count > this.left) throw malformed('a field is longer than its packet');
    this.#at += count;
    return this.#at - count;
  }
}
