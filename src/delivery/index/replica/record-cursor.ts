/**
 * Reads the messages of verified batches one at a time, so that a step can end inside a large
 * batch. Control batches hold none. Decompresses one block at a time.
 */
import { LograftError } from '../../../base/errors.js';
import type { Offset } from '../../../base/units.js';
import { BYTES_PER_STEP, type WorkBudget } from '../../../base/work-budget.js';
import {
  BATCH_HEADER_BYTES,
  CODEC_MASK,
  CONTROL_BIT,
  emptyHeader,
  nextOffsetOf,
  readBatchHeader,
  TRANSACTIONAL_BIT,
} from '../../../records/batch.js';
import { RecordFramer } from '../../../records/record-framer.js';
import { type LogRecord, readRecord } from '../../../records/records.js';
import { VarintReader } from '../../../records/varint.js';
import { MESSAGE_WORK } from '../select/indexed-log.js';
import { blocksOf } from './decompressors.js';

/** Bounds the memory of one decoded record. The headers of a record with more are ignored. */
const HEADERS_MAX = 65_536;
const NO_RECORDS = new VarintReader(new Uint8Array(), 0, 0);

type OnUndecodable = (baseOffset: Offset, error: Error) => void;

export class RecordCursor {
  /** Records below this are not returned. */
  offset: Offset;
  readonly endOffset: Offset;
  readonly bytes: Uint8Array;
  readonly #header = emptyHeader();
  readonly #onUndecodable: OnUndecodable;
  #nextBatchAt = 0;
  #reader = NO_RECORDS;
  #laterReaders: Iterator<VarintReader, void> | null = null;

  constructor(bytes: Uint8Array, offset: Offset, endOffset: Offset, onUndecodable: OnUndecodable) {
    this.#onUndecodable = onUndecodable;
    this.bytes = bytes;
    this.offset = offset;
    this.endOffset = endOffset;
  }

  /** Of the last record, or -1 if it is not transactional. */
  get producerId(): number {
    return (this.#header.attributes & TRANSACTIONAL_BIT) === 0 ? -1 : this.#header.producerId;
  }

  /** The next record below `limit`, or null. Throws CodecNotLoaded. */
  next(budget: WorkBudget, limit: Offset = this.endOffset): LogRecord | null {
    for (;;) {
      try {
        return this.#next(budget, limit);
      } catch (error) {
        // Version 0.1.0 stored compressed batches unchecked. No client can read such a batch.
        if (!(error instanceof LograftError)) throw error;
        this.#onUndecodable(this.#header.baseOffset, error);
        this.#reader = NO_RECORDS;
        this.#laterReaders = null;
      }
    }
  }

  #next(budget: WorkBudget, limit: Offset): LogRecord | null {
    while (this.#reader.at < this.#reader.end || this.#nextReader(budget)) {
      const reader = this.#reader;
      const start = reader.at;
      const end = reader.next() + reader.at;
      // Skips the attributes and the timestamp.
      reader.at++;
      reader.next();
      const offset = this.#header.baseOffset + reader.next();
      if (end < reader.at || offset >= nextOffsetOf(this.#header)) {
        throw new LograftError('CORRUPT', 'a record has an invalid length or offset');
      }
      budget.left--;
      reader.at = offset < this.offset ? end : start;
      if (offset < this.offset) continue;
      if (offset >= limit) break;
      this.offset = offset + 1;
      const record = this.#decode(offset, end);
      budget.left -= MESSAGE_WORK * (1 + record.headers.length);
      return record;
    }
    this.offset = Math.min(limit, this.endOffset);
    return null;
  }

  #decode(offset: Offset, end: number): LogRecord {
    const reader = this.#reader;
    const start = reader.at;
    try {
      return readRecord(reader, this.#header, HEADERS_MAX);
    } catch (error) {
      if (!(error instanceof LograftError) || error.code === 'CORRUPT') throw error;
      reader.at = end;
      const value = reader.bytes.subarray(start, end);
      return { offset, timestamp: this.#header.maxTimestamp, key: null, value, headers: [] };
    }
  }

  #nextReader(budget: WorkBudget): boolean {
    for (;;) {
      const next = this.#laterReaders?.next();
      if (next?.done === false) {
        this.#reader = next.value;
        budget.left -= (next.value.end - next.value.at) / BYTES_PER_STEP;
        return true;
      }
      this.#laterReaders = null;
      if (this.#nextBatchAt === this.bytes.length) return false;
      this.#openBatch();
      if (this.#reader.at < this.#reader.end) return true;
    }
  }

  #openBatch(): void {
    const header = readBatchHeader(this.bytes, this.#nextBatchAt, this.#header);
    const start = this.#nextBatchAt + BATCH_HEADER_BYTES;
    const end = this.#nextBatchAt + header.sizeBytes;
    const codec = header.attributes & CODEC_MASK;
    this.#nextBatchAt = end;
    const hasMessages = (header.attributes & CONTROL_BIT) === 0 && header.recordCount > 0;
    if (hasMessages && nextOffsetOf(header) > this.offset) {
      if (codec === 0) this.#reader = new VarintReader(this.bytes, start, end - start);
      else this.#laterReaders = frameRecords(blocksOf(codec, this.bytes.subarray(start, end)));
    }
  }
}

function* frameRecords(blocks: Iterable<Uint8Array>): Generator<VarintReader, void> {
  const framer = new RecordFramer();
  for (const block of blocks) yield* framer.push(block);
}
