/** Record values of consumer and share groups: int16 0, then a flexible struct. */
import { LograftError } from '../base/errors.js';
import { CodecError, Reader } from '../protocol/kafka/reader.js';
import { Writer } from '../protocol/kafka/writer.js';

/** `decode` throws LograftError('CORRUPT'). */
type Codec<T> = { encode(value: T): Buffer; decode(bytes: Buffer): T };

const VALUE_VERSION = 0;

export function codec<T>(
  write: (out: Writer, value: T) => void,
  read: (input: Reader) => T,
): Codec<T> {
  return {
    encode(value) {
      const out = new Writer();
      out.int16(VALUE_VERSION);
      write(out, value);
      return Buffer.concat(out.finish().chunks as Uint8Array[]);
    },
    decode(bytes) {
      try {
        const input = new Reader(bytes, 0, bytes.length);
        const version = input.int16();
        return version === VALUE_VERSION ? read(input) : failCorrupt(`version ${version}`);
      } catch (error) {
        if (error instanceof CodecError) failCorrupt(error.message);
        throw error;
      }
    },
  };
}

export function failCorrupt(reason: string): never {
  throw new LograftError('CORRUPT', `record of __consumer_offsets: consumer group: ${reason}`);
}

export function writeText(out: Writer, text: string | null): void {
  if (text === null) out.length(-1, true);
  else out.string(text, true);
}

export function readText(input: Reader): string | null {
  const length = input.compactLength();
  return length < 0 ? null : input.string(length);
}

export function writeList<T>(out: Writer, items: readonly T[], write: (item: T) => void): void {
  out.length(items.length, true);
  for (const item of items) write(item);
}

export function readList<T>(input: Reader, read: () => T): T[] {
  const length = input.compactLength();
  input.checkCount(length, 1);
  return Array.from({ length }, read);
}

export function writeNoTags(out: Writer): void {
  out.unsignedVarint(0);
}
