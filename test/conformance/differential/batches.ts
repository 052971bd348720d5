/** Builds the record batches of the differential test and summarises fetched ones. */
import { crc32c } from '#src/native/crc32c.js';
import { decompress } from '#src/pool/codecs.js';
import { compress } from '#src/pool/compressors.js';
import {
  BATCH_CRC_START,
  BATCH_HEADER_BYTES,
  type BatchInput,
  encodeBatch,
  LOG_APPEND_TIME_BIT,
  readBatchHeader,
  replaceBatchPayload,
} from '#src/records/batch.js';
import { iterateRecords } from '#src/records/records.js';

/** Indexed by codec number. */
export const CODECS = ['uncompressed', 'gzip', 'snappy', 'lz4', 'zstd'];

/** Byte positions of the header fields that scenarios falsify. */
export const AT = {
  baseOffset: 0,
  crc: 17,
  attributes: 21,
  lastOffsetDelta: 23,
  maxTimestamp: 35,
  recordCount: 57,
};

export function batchOf(input: BatchInput): Buffer {
  return encodeBatch(input, crc32c);
}

/** One record for each timestamp. */
export function timedBatch(timestamps: readonly number[], valueBytes = 10): Buffer {
  const value = Buffer.alloc(valueBytes, 'abc');
  return batchOf({ records: timestamps.map((timestamp) => ({ value, timestamp })) });
}

/** Compresses the records of a plain batch, valid or not, and corrects length and checksum. */
export async function withCodec(batch: Buffer, codec: number): Promise<Buffer> {
  const plain = batch.subarray(BATCH_HEADER_BYTES);
  return withPayload(batch, codec, codec === 0 ? plain : await compress(codec, plain));
}

export function withPayload(batch: Buffer, codec: number, payload: Uint8Array): Buffer {
  return Buffer.from(replaceBatchPayload(batch, codec, payload, crc32c));
}

/** A changed copy with a correct checksum. */
export function edited(batch: Buffer, edit: (copy: Buffer) => void): Buffer {
  const copy = Buffer.from(batch);
  edit(copy);
  copy.writeUInt32BE(crc32c(copy, BATCH_CRC_START, copy.length - BATCH_CRC_START), AT.crc);
  return copy;
}

export function withMaxTimestamp(batch: Buffer, timestamp: number): Buffer {
  return edited(batch, (copy) => copy.writeBigInt64BE(BigInt(timestamp), AT.maxTimestamp));
}

/** What a consumer sees. Kafka may end with a partial batch, which clients discard. */
export function summarise(bytes: Buffer, timeText: (timestamp: number) => string): string[] {
  const batches: string[] = [];
  for (let at = 0; at + BATCH_HEADER_BYTES <= bytes.length; ) {
    const { sizeBytes, attributes, maxTimestamp } = readBatchHeader(bytes, at);
    if (at + sizeBytes > bytes.length) break;
    const time = attributes & LOG_APPEND_TIME_BIT ? () => 'append' : timeText;
    const records = [...iterateRecords(bytes, at, decompress)].map((record) => {
      const headers = record.headers.flatMap(({ key, value }) => [Buffer.from(key), value]);
      const fields = [record.key, record.value, ...headers].map(digest);
      return `${record.offset}@${time(record.timestamp)}=${fields.join('/')}`;
    });
    batches.push(`[attributes ${attributes} max ${time(maxTimestamp)}: ${records.join(' ')}]`);
    at += sizeBytes;
  }
  return batches;
}

function digest(field: Uint8Array | null): string {
  return field === null ? 'null' : crc32c(field, 0, field.length).toString(36);
}
