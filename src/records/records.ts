/**
 * The records inside a batch, for tools, internal topics and searches by time. Pure. A record:
 *
 *   length (varint) | attributes (1) | timestampDelta | offsetDelta | keyLength | key |
 *   valueLength | value | headerCount | (keyLength | key | valueLength | value) …
 */
import { decodeName } from '../base/decode-name.js';
import { LograftError } from '../base/errors.js';
import type { Offset, WallMs } from '../base/units.js';
import {
  BATCH_HEADER_BYTES,
  type BatchHeader,
  CODEC_MASK,
  LOG_APPEND_TIME_BIT,
  type RecordHeader,
  readBatchHeader,
} from './batch.js';
import { VarintReader } from './varint.js';

export type LogRecord = {
  readonly offset: Offset;
  readonly timestamp: WallMs;
  /** Views of the batch's bytes. */
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers: readonly RecordHeader[];
};

/** Turns the payload of a compressed batch into plain records; codec is attributes & 7. */
export type Decompress = (codec: number, payload: Uint8Array) => Uint8Array;

/**
 * The records of the batch at `start`, in order. Throws CORRUPT when they do not fit their batch,
 * and INVALID_REQUEST for a compressed batch when no `decompress` is given.
 */
export function* iterateRecords(
  bytes: Uint8Array,
  start: number,
  decompress?: Decompress,
): Generator<LogRecord> {
  const header = readBatchHeader(bytes, start);
  const codec = header.attributes & CODEC_MASK;
  let payload = bytes.subarray(start + BATCH_HEADER_BYTES, start + header.sizeBytes);
  if (codec !== 0) {
    if (decompress === undefined) {
      throw new LograftError('INVALID_REQUEST', `the batch is compressed with codec ${codec}`);
    }
    payload = decompress(codec, payload);
  }
  const reader = new VarintReader(payload, 0, payload.length);
  for (let i = 0; i < header.recordCount; i++) yield readRecord(reader, header);
}

/** Reads the next record. Throws INVALID_REQUEST if it has more than `headersMax` headers. */
export function readRecord(
  reader: VarintReader,
  header: BatchHeader,
  headersMax = Infinity,
): LogRecord {
  const length = reader.next();
  const end = reader.at + length;
  if (length < 0 || end > reader.end) {
    throw new LograftError(
      'CORRUPT',
      `a record of ${length} bytes extends past the end of its batch`,
    );
  }
  reader.at += 1;
  const timestampDelta = reader.next();
  const offset = header.baseOffset + reader.next();
  return readFields(reader, end, offset, timestampOf(header, timestampDelta), headersMax);
}

export function timestampOf(header: BatchHeader, timestampDelta: number): WallMs {
  const isAppendTime = (header.attributes & LOG_APPEND_TIME_BIT) !== 0;
  return isAppendTime ? header.maxTimestamp : header.baseTimestamp + timestampDelta;
}

/** Reads a record from its key length to `end`. Throws CORRUPT. */
export function readFields(
  reader: VarintReader,
  end: number,
  offset: Offset,
  timestamp: WallMs,
  headersMax = Infinity,
): LogRecord {
  const key = reader.take(reader.next());
  const value = reader.take(reader.next());
  const headers: RecordHeader[] = [];
  const headerCount = reader.next();
  if (headerCount > headersMax) {
    const message = `the record at offset ${offset} has more than ${headersMax} headers`;
    throw new LograftError('INVALID_REQUEST', message);
  }
  for (let left = headerCount; left > 0; left--) {
    const start = reader.skip(Math.max(0, reader.next()));
    const name = decodeName(reader.bytes, start, reader.at);
    headers.push({ key: name, value: reader.take(reader.next()) });
  }
  if (reader.at !== end) throw new LograftError('CORRUPT', 'a record is longer than its fields');
  return { offset, timestamp, key, value, headers };
}
