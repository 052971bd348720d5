/**
 * Finds the age of a segment file without trusting the headers of its compressed batches; see
 * partition/shard/expiry-check.ts for why. Any thread; the file is read asynchronously.
 */
import { type FileHandle, open } from 'node:fs/promises';
import { BATCH_BYTES_MAX } from '../../base/limits.js';
import type { WallMs } from '../../base/units.js';
import type { SegmentAge } from '../../partition/shard/expiry-check.js';
import type { BatchCodecs } from '../../records/batch-codecs.js';
import {
  BATCH_HEADER_BYTES,
  CODEC_MASK,
  isPlausible,
  LOG_APPEND_TIME_BIT,
  readBatchHeader,
} from '../../records/batch.js';

const READ_BYTES = 256 * 1024;

export function segmentAgeOnDisk(codecs: BatchCodecs): SegmentAge {
  return async ({ path, sizeBytes }, cutoffMs) => {
    const file = await open(path, 'r');
    try {
      // The usual case needs no reading: the file has been kept for the whole retention period.
      const { mtimeMs } = await file.stat();
      if (mtimeMs < cutoffMs) return mtimeMs;
      return Math.min(mtimeMs, await maxTimestampIn(file, sizeBytes, codecs));
    } finally {
      await file.close();
    }
  };
}

/** Infinity when a batch is invalid, because its records may be of any age. */
async function maxTimestampIn(
  file: FileHandle,
  sizeBytes: number,
  codecs: BatchCodecs,
): Promise<WallMs> {
  const read = forwardReader(file);
  let max = -1;
  for (let position = 0; position < sizeBytes; ) {
    const header = readBatchHeader(await read(position, BATCH_HEADER_BYTES), 0);
    const isWhole = header.sizeBytes <= Math.min(sizeBytes - position, BATCH_BYTES_MAX);
    if (!isPlausible(header) || !isWhole) return Number.POSITIVE_INFINITY;
    if ((header.attributes & CODEC_MASK) === 0 || (header.attributes & LOG_APPEND_TIME_BIT) !== 0) {
      max = Math.max(max, header.maxTimestamp);
    } else {
      const batch = await read(position, header.sizeBytes);
      const scan =
        codecs.scanInline(batch) ?? (await codecs.run({ batch, targetCodec: null })).scan;
      if ('error' in scan) return Number.POSITIVE_INFINITY;
      max = Math.max(max, scan.maxTimestamp);
    }
    position += header.sizeBytes;
  }
  return max;
}

/** Buffered reads at ascending positions. */
function forwardReader(file: FileHandle): (position: number, length: number) => Promise<Buffer> {
  let buffer = Buffer.alloc(0);
  let start = 0;
  return async (position, length) => {
    if (position + length > start + buffer.length) {
      const into = Buffer.allocUnsafe(Math.max(length, READ_BYTES));
      const { bytesRead } = await file.read(into, 0, into.length, position);
      if (bytesRead < length) throw new Error(`the segment ends at ${position + bytesRead}`);
      buffer = into.subarray(0, bytesRead);
      start = position;
    }
    return buffer.subarray(position - start, position - start + length);
  };
}
