/**
 * Splits fetched batches into pages of records, bounded by count and by decompressed size. Fields
 * stay encoded until they are sent, and a compressed record larger than a page is not held at all:
 * it is decompressed again while it is sent. Any thread.
 */
import { setImmediate } from 'node:timers/promises';
import { LograftError } from '../base/errors.js';
import type { Offset, WallMs } from '../base/units.js';
import {
  BATCH_HEADER_BYTES,
  type BatchHeader,
  CODEC_MASK,
  nextOffsetOf,
  readBatchHeader,
} from '../records/batch.js';
import { type AbortedList, BatchFilter } from '../records/batch-filter.js';
import { type LogRecord, readFields, timestampOf } from '../records/records.js';
import { VarintReader } from '../records/varint.js';
import { PayloadReader, VARINT_BYTES_MAX } from './payload-reader.js';

/** Decompressed bytes of a page, unless its only record is larger. */
export const PAGE_BYTES_MAX = 4 << 20;
/** A larger record is converted to text in slices. */
const SMALL_RECORD_BYTES_MAX = 64 << 10;
/** Length, attributes, timestamp delta and offset delta. */
const PREFIX_BYTES_MAX = 1 + 3 * VARINT_BYTES_MAX;
const RECORDS_PER_TURN = 16_384;

export type StoredRecord = {
  readonly offset: Offset;
  readonly timestamp: WallMs;
  /** Encoded size of the key, value and headers. */
  readonly sizeBytes: number;
  /** Those bytes, or their position in a payload that can be opened again. */
  readonly fields: Uint8Array | { readonly open: () => PayloadReader; readonly position: number };
};

export type RecordPage = { readonly records: readonly StoredRecord[]; readonly nextOffset: Offset };

export class UnreadableBatch extends Error {
  /** Where a reader can continue. */
  readonly nextOffset: Offset;

  constructor(message: string, nextOffset: Offset) {
    super(message);
    this.nextOffset = nextOffset;
  }
}

/**
 * The records from offset `from` on, at most `max` per page. There is at least one page, and only
 * the last may be empty. An incomplete batch at the end is ignored. Throws UnreadableBatch.
 */
export async function* recordPages(
  bytes: Uint8Array,
  from: Offset,
  max: number,
  aborted?: AbortedList,
): AsyncGenerator<RecordPage, void> {
  const filter = new BatchFilter(aborted);
  const page = new PageBuilder(from, max);
  for (let at = 0; at + BATCH_HEADER_BYTES <= bytes.length; ) {
    const header = readBatchHeader(bytes, at);
    if (at + header.sizeBytes > bytes.length) break;
    const payload = bytes.subarray(at + BATCH_HEADER_BYTES, at + header.sizeBytes);
    const codec = header.attributes & CODEC_MASK;
    const open = () => new PayloadReader(codec === 0 ? payload : decompress(codec, payload));
    if (!page.fits(0)) yield page.take();
    try {
      if (filter.accepts(header)) yield* scanBatch(header, open, page);
    } catch (error) {
      if (!(error instanceof LograftError)) throw error;
      if (!page.isEmpty) yield page.take();
      throw unreadable(header, error);
    }
    page.nextOffset = Math.max(page.nextOffset, nextOffsetOf(header));
    at += header.sizeBytes;
  }
  yield page.take();
}

export function isSmall({ sizeBytes }: StoredRecord): boolean {
  return sizeBytes <= SMALL_RECORD_BYTES_MAX;
}

/** Null for a record that is too large to convert in one step. Throws CORRUPT. */
export function maybeDecode(record: StoredRecord): LogRecord | null {
  const { offset, timestamp, fields } = record;
  if (!(fields instanceof Uint8Array) || !isSmall(record)) return null;
  return readFields(new VarintReader(fields, 0, fields.length), fields.length, offset, timestamp);
}

/** A reader at the record's key length. The caller closes it. */
export async function openFields({ fields }: StoredRecord): Promise<PayloadReader> {
  if (fields instanceof Uint8Array) return new PayloadReader(fields);
  const reader = fields.open();
  await reader.skipTo(fields.position);
  return reader;
}

/** Adds the batch's records to `page`, and yields it whenever it is full. */
async function* scanBatch(
  header: BatchHeader,
  open: () => PayloadReader,
  page: PageBuilder,
): AsyncGenerator<RecordPage, void> {
  const reader = open();
  try {
    // A batch may have millions of records, so nothing is awaited for one that is in the window.
    for (let count = 1; count <= header.recordCount; count++) {
      if (count % RECORDS_PER_TURN === 0) await setImmediate();
      if (reader.available < PREFIX_BYTES_MAX) await reader.fill(PREFIX_BYTES_MAX);
      const { offset, timestamp, sizeBytes } = readPrefix(reader.window, header);
      const isWanted = offset >= page.from;
      if (isWanted && !page.fits(sizeBytes)) yield page.take();
      const fields =
        sizeBytes <= reader.available
          ? takeIf(isWanted, reader.window, sizeBytes)
          : await takeOrSkip(isWanted, reader, sizeBytes);
      if (!isWanted) continue;
      const position = reader.position - sizeBytes;
      page.add({ offset, timestamp, sizeBytes, fields: fields ?? { open, position } });
    }
  } finally {
    await reader.close();
  }
}

function readPrefix(window: VarintReader, header: BatchHeader) {
  const length = window.next();
  const end = window.at + length;
  window.at += 1;
  const timestamp = timestampOf(header, window.next());
  const offset = header.baseOffset + window.next();
  if (end < window.at) throw new LograftError('CORRUPT', `a record has ${length} bytes`);
  return { offset, timestamp, sizeBytes: end - window.at };
}

function takeIf(isWanted: boolean, window: VarintReader, length: number): Uint8Array | null {
  if (isWanted) return window.take(length);
  window.at += length;
  return null;
}

/** For fields that end beyond the window. Null if they were skipped. */
async function takeOrSkip(isWanted: boolean, reader: PayloadReader, length: number) {
  if (isWanted && length <= PAGE_BYTES_MAX) {
    await reader.fill(length);
    return reader.window.take(length);
  }
  await reader.skipTo(reader.position + length);
  return null;
}

function unreadable(header: BatchHeader, { message }: Error): UnreadableBatch {
  const text = `the batch at offset ${header.baseOffset} cannot be read: ${message}`;
  return new UnreadableBatch(text, nextOffsetOf(header));
}

class PageBuilder {
  readonly from: Offset;
  nextOffset: Offset;
  readonly #max: number;
  #records: StoredRecord[] = [];
  #bytes = 0;

  constructor(from: Offset, max: number) {
    this.from = from;
    this.nextOffset = from;
    this.#max = max;
  }

  get isEmpty(): boolean {
    return this.#records.length === 0;
  }

  fits(sizeBytes: number): boolean {
    if (this.#records.length >= this.#max) return false;
    return this.isEmpty || this.#bytes + sizeBytes <= PAGE_BYTES_MAX;
  }

  add(record: StoredRecord): void {
    this.#records.push(record);
    this.#bytes += record.sizeBytes;
    this.nextOffset = record.offset + 1;
  }

  take(): RecordPage {
    const records = this.#records;
    this.#records = [];
    this.#bytes = 0;
    return { records, nextOffset: this.nextOffset };
  }
}

/** The codecs load native addons, so a node imports them on first use. */
async function* decompress(codec: number, payload: Uint8Array): AsyncGenerator<Uint8Array> {
  const { decompressChunks } = await import('../pool/codecs.js');
  yield* decompressChunks(codec, payload);
}
