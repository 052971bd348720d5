/**
 * Regroups the decompressed chunks of a batch into runs of whole records. Only a record that spans
 * chunks is copied, so memory is one chunk plus one record. Pure.
 */
import { LograftError } from '../base/errors.js';
import { PLAIN_BYTES_MAX } from './batch-codecs.js';
import { VarintReader } from './varint.js';

/** The longest varint for a record's length. Every record is longer than this. */
const LENGTH_BYTES_MAX = 5;

export class RecordFramer {
  /** The end of the last chunk, if it was too short to tell the record's length. */
  #tail: Uint8Array = new Uint8Array();
  #partial: Buffer | null = null;
  #filledBytes = 0;

  /** Returns readers that each hold one or more whole records. Throws CORRUPT. */
  push(chunk: Uint8Array): VarintReader[] {
    const bytes = this.#tail.length === 0 ? chunk : Buffer.concat([this.#tail, chunk]);
    const runs: VarintReader[] = [];
    const start = this.#fill(bytes, runs);
    const lengths = new VarintReader(bytes, 0, bytes.length);
    let end = start;
    while (bytes.length - end >= LENGTH_BYTES_MAX) {
      const size = recordSize(lengths, end);
      if (end + size > bytes.length) {
        this.#partial = Buffer.allocUnsafe(size);
        this.#filledBytes = 0;
        break;
      }
      end += size;
    }
    if (end > start) runs.push(new VarintReader(bytes, start, end - start));
    this.#tail = bytes.subarray(end + this.#fill(bytes.subarray(end), runs));
    return runs;
  }

  /** Continues the unfinished record, if there is one. Returns the number of bytes used. */
  #fill(bytes: Uint8Array, runs: VarintReader[]): number {
    const partial = this.#partial;
    if (partial === null) return 0;
    const piece = bytes.subarray(0, partial.length - this.#filledBytes);
    partial.set(piece, this.#filledBytes);
    this.#filledBytes += piece.length;
    if (this.#filledBytes === partial.length) {
      runs.push(new VarintReader(partial, 0, partial.length));
      this.#partial = null;
    }
    return piece.length;
  }
}

function recordSize(reader: VarintReader, start: number): number {
  reader.at = start;
  const length = reader.next();
  if (length < 0 || length > PLAIN_BYTES_MAX) {
    throw new LograftError('CORRUPT', `a record declares a length of ${length} bytes`);
  }
  return reader.at - start + length;
}
