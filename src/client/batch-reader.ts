/**
 * Reads the records of a fetched batch while it is being decompressed. It holds one chunk or one
 * record at a time, whichever is larger, however far the batch expands.
 */
import { LograftError } from '../base/errors.js';
import { decompressChunks, PLAIN_BYTES_MAX } from '../pool/codecs.js';
import { BATCH_HEADER_BYTES, codecOf, readBatchHeader } from '../records/batch.js';
import { type LogRecord, readRecord } from '../records/records.js';
import { VarintReader } from '../records/varint.js';

/** An empty header is two bytes in a batch, but an object here. This many fit in 1 MiB. */
const HEADERS_MAX = 2 ** 19;
/** The longest varint for a record's length. Every record is longer than this. */
const LENGTH_BYTES_MAX = 5;

/** Yields the records in order, a few at a time. Throws LograftError CORRUPT. */
export async function* readBatch(batch: Uint8Array): AsyncGenerator<LogRecord[]> {
  const header = readBatchHeader(batch, 0);
  const framer = new RecordFramer();
  let left = header.recordCount;
  for await (const chunk of decompressChunks(codecOf(batch), batch.subarray(BATCH_HEADER_BYTES))) {
    const readers = framer.push(chunk).slice(0, left);
    left -= readers.length;
    yield readers.map((reader) => readRecord(reader, header, HEADERS_MAX));
  }
  if (left > 0) {
    throw new LograftError(
      'CORRUPT',
      `the batch at offset ${header.baseOffset} lacks ${left} of its records`,
    );
  }
}

/** Splits chunks at record boundaries. Only a record that spans chunks is copied. */
class RecordFramer {
  /** The end of the last chunk, if it was too short to tell the record's length. */
  #tail: Uint8Array = new Uint8Array();
  #partial: Buffer | null = null;
  #filledBytes = 0;

  /** Returns a reader for each record that the chunk completes. */
  push(chunk: Uint8Array): VarintReader[] {
    const bytes = this.#tail.length === 0 ? chunk : Buffer.concat([this.#tail, chunk]);
    const readers: VarintReader[] = [];
    let at = this.#fill(bytes, readers);
    while (bytes.length - at >= LENGTH_BYTES_MAX) {
      const size = recordSize(bytes, at);
      if (at + size <= bytes.length) {
        readers.push(new VarintReader(bytes, at, size));
        at += size;
      } else {
        this.#partial = Buffer.allocUnsafe(size);
        this.#filledBytes = 0;
        at += this.#fill(bytes.subarray(at), readers);
      }
    }
    this.#tail = bytes.subarray(at);
    return readers;
  }

  /** Continues the unfinished record, if there is one. Returns the number of bytes used. */
  #fill(bytes: Uint8Array, readers: VarintReader[]): number {
    const partial = this.#partial;
    if (partial === null) return 0;
    const piece = bytes.subarray(0, partial.length - this.#filledBytes);
    partial.set(piece, this.#filledBytes);
    this.#filledBytes += piece.length;
    if (this.#filledBytes === partial.length) {
      readers.push(new VarintReader(partial, 0, partial.length));
      this.#partial = null;
    }
    return piece.length;
  }
}

function recordSize(bytes: Uint8Array, start: number): number {
  const reader = new VarintReader(bytes, start, LENGTH_BYTES_MAX);
  const length = reader.next();
  if (length < 0 || length > PLAIN_BYTES_MAX) {
    throw new LograftError('CORRUPT', `a record declares a length of ${length} bytes`);
  }
  return reader.at - start + length;
}
