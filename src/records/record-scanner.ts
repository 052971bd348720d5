/**
 * Validates the records of a client's batch as they arrive in chunks, and finds the range of their
 * timestamps. Keys and values are skipped, so memory is constant. Pure.
 *
 * The layout is in records.ts. native/core/batch.cc validates uncompressed batches in place.
 */
import type { WallMs } from '../base/units.js';
import type { BatchHeader } from './batch.js';

/** Ignores records without a timestamp (-1). If none has one, the range is Infinity to -1. */
type TimestampRange = { readonly minTimestamp: WallMs; readonly maxTimestamp: WallMs };

export type RecordFault = {
  readonly error: 'INVALID_RECORD' | 'INVALID_TIMESTAMP' | 'MESSAGE_TOO_LARGE';
  readonly message: string;
};

export type RecordSummary = TimestampRange & { readonly keylessCount: number };

export type RecordScan = RecordSummary | RecordFault;

type ScannedHeader = Pick<BatchHeader, 'baseTimestamp' | 'recordCount'>;

/** The varints of a record, in order. The last two repeat for each header. */
const LENGTH = 0;
const TIMESTAMP_DELTA = 1;
const OFFSET_DELTA = 2;
const KEY_LENGTH = 3;
const VALUE_LENGTH = 4;
const HEADER_COUNT = 5;
const HEADER_KEY_LENGTH = 6;
const HEADER_VALUE_LENGTH = 7;

const VARINT_BYTES_MAX = 5;
const VARLONG_BYTES_MAX = 10;
const NOTHING = new Uint8Array();

/** Scans records that are already in one buffer. */
export function scanRecords(header: ScannedHeader, records: Uint8Array): RecordScan {
  const scanner = new RecordScanner(header);
  scanner.push(records);
  return scanner.finish();
}

export class RecordScanner {
  readonly #header: ScannedHeader;
  #field = LENGTH;
  /** Where that field starts, counted over all chunks. It may lie in a later chunk. */
  #position = 0;
  #pushedBytes = 0;
  /** The start of a varint that the last chunk cut off. */
  #partial: Uint8Array = NOTHING;
  #recordIndex = 0;
  #recordEnd = 0;
  #headersLeft = 0;
  #minTimestamp = Number.POSITIVE_INFINITY;
  #maxTimestamp = -1;
  #keylessCount = 0;
  #fault: RecordFault | null = null;

  constructor(header: ScannedHeader) {
    this.#header = header;
  }

  /** Returns false once the records are known to be invalid. Keeps no view of `chunk`. */
  push(chunk: Uint8Array): boolean {
    const bytes = this.#partial.length === 0 ? chunk : Buffer.concat([this.#partial, chunk]);
    this.#partial = NOTHING;
    this.#pushedBytes += chunk.length;
    const origin = this.#pushedBytes - bytes.length;
    while (this.#fault === null && this.#position < this.#pushedBytes) {
      const start = this.#position - origin;
      if (this.#readField(bytes, start)) continue;
      this.#partial = Buffer.from(bytes.subarray(start));
      break;
    }
    return this.#fault === null;
  }

  finish(): RecordScan {
    const { recordCount } = this.#header;
    if (this.#field !== LENGTH || this.#position !== this.#pushedBytes) {
      this.#fault ??= { error: 'INVALID_RECORD', message: 'the last record is truncated' };
    } else if (this.#recordIndex < recordCount) {
      this.#fail(`is missing: the batch declares ${recordCount} records`);
    }
    return (
      this.#fault ?? {
        minTimestamp: this.#minTimestamp,
        maxTimestamp: this.#maxTimestamp,
        keylessCount: this.#keylessCount,
      }
    );
  }

  /** Returns false when the varint continues in the next chunk. */
  #readField(bytes: Uint8Array, start: number): boolean {
    const limit = start + (this.#field === TIMESTAMP_DELTA ? VARLONG_BYTES_MAX : VARINT_BYTES_MAX);
    let at = start;
    let byte = bytes[at++] as number;
    const isNegative = (byte & 1) === 1;
    let magnitude = (byte & 0x7f) >> 1;
    for (let scale = 64; byte >= 0x80 && at < limit; scale *= 128) {
      if (at === bytes.length) return false;
      byte = bytes[at++] as number;
      magnitude += (byte & 0x7f) * scale;
    }
    this.#position += at - start;
    if (byte >= 0x80) this.#fail('has a varint that is too long');
    else this.#accept(isNegative ? -magnitude - 1 : magnitude);
    if (this.#position > this.#recordEnd) this.#fail('is shorter than its fields');
    return true;
  }

  #accept(value: number): void {
    switch (this.#field++) {
      case LENGTH:
        return this.#beginRecord(value);
      case TIMESTAMP_DELTA:
        return this.#addTimestamp(this.#header.baseTimestamp + value);
      case OFFSET_DELTA:
        if (value !== this.#recordIndex) this.#fail(`has offset delta ${value}`);
        return;
      case KEY_LENGTH:
        if (value === -1) this.#keylessCount += 1;
        return this.#skip(value, -1);
      case VALUE_LENGTH:
        return this.#skip(value, -1);
      case HEADER_COUNT:
        return this.#expectHeaders(value);
      case HEADER_KEY_LENGTH:
        return this.#skip(value, 0);
      case HEADER_VALUE_LENGTH:
        this.#skip(value, -1);
        return this.#expectHeaders(this.#headersLeft - 1);
    }
  }

  #beginRecord(length: number): void {
    const { recordCount } = this.#header;
    if (this.#recordIndex === recordCount)
      this.#fail(`exceeds the declared count of ${recordCount}`);
    this.#recordEnd = this.#position + length;
    // The attributes byte is unused.
    this.#position += 1;
  }

  #addTimestamp(timestamp: WallMs): void {
    if (timestamp === -1) return;
    if (Math.abs(timestamp) > Number.MAX_SAFE_INTEGER) {
      this.#fail('has a timestamp beyond 2^53', 'INVALID_TIMESTAMP');
    }
    if (timestamp < this.#minTimestamp) this.#minTimestamp = timestamp;
    if (timestamp > this.#maxTimestamp) this.#maxTimestamp = timestamp;
  }

  #skip(length: number, lengthMin: number): void {
    if (length < lengthMin) this.#fail(`has a field of length ${length}`);
    else if (length > 0) this.#position += length;
  }

  #expectHeaders(count: number): void {
    this.#headersLeft = count;
    this.#field = count > 0 ? HEADER_KEY_LENGTH : LENGTH;
    if (count > 0) return;
    if (count < 0) this.#fail(`has ${count} headers`);
    if (this.#position !== this.#recordEnd) this.#fail('has a length that differs from its fields');
    this.#recordIndex += 1;
  }

  #fail(problem: string, error: RecordFault['error'] = 'INVALID_RECORD'): void {
    this.#fault ??= { error, message: `record ${this.#recordIndex} ${problem}` };
  }
}
