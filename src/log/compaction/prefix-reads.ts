/**
 * Lookups in a compacted prefix. An offset in a gap stands for the next batch. Every batch that a
 * result refers to has just been verified. Synchronous; throws CorruptLogError and errno errors.
 */
import type { FilePosition, Offset, WallMs } from '../../base/units.js';
import {
  type BatchHeader,
  emptyHeader,
  nextOffsetOf,
  readBatchHeader,
} from '../../records/batch.js';
import type { Decompress } from '../../records/records.js';
import { CorruptLogError } from '../disk/storage-error.js';
import type { LogExtent, LogRange, TimestampOffset } from '../log-types.js';
import { type OffsetRange, findRecord } from '../segment/record-search.js';
import type { Generation, StoredBlock } from './generation.js';
import { BLOCK_BYTES } from './prefix-writer.js';

/** Bounds the time that one read spends verifying on the shard thread. */
const RANGE_BYTES_MAX = 1 << 20;

/** Valid until the next one. `at` is its position in `bytes`, the block. */
type Batch = { readonly header: BatchHeader; readonly bytes: Buffer; at: FilePosition };

/** Whole batches of one segment, as `PartitionLog.locate` defines them. Stops before damage. */
export function locateInPrefix(
  generation: Generation,
  { startOffset, endOffset }: OffsetRange,
  maxBytes: number,
): LogRange | null {
  const first = generation.blockIndexOf(startOffset);
  const segment = generation.blocks[first]?.segment;
  if (segment === undefined) return null;
  const limit = Math.min(maxBytes, RANGE_BYTES_MAX);
  const range = { filePosition: 0, length: 0, baseOffset: 0, nextOffset: 0 };
  const extend = (stored: StoredBlock): boolean => {
    // An oversized block is one batch, so it need not be read to see that it does not fit.
    const { sizeBytes } = stored.block;
    if (range.length > 0 && sizeBytes > Math.max(BLOCK_BYTES, limit - range.length)) return false;
    for (const { header, at } of batchesOf(generation, stored)) {
      const nextOffset = nextOffsetOf(header);
      if (nextOffset <= startOffset) continue;
      if (nextOffset > endOffset) return false;
      if (range.length === 0) {
        range.filePosition = stored.block.filePosition + at;
        range.baseOffset = header.baseOffset;
      } else if (range.length + header.sizeBytes > limit) return false;
      range.length += header.sizeBytes;
      range.nextOffset = nextOffset;
    }
    return range.length < limit;
  };
  try {
    for (let i = first; generation.blocks[i]?.segment === segment; i++) {
      if (!extend(generation.blocks[i] as StoredBlock)) break;
    }
  } catch (error) {
    if (range.length === 0 || !(error instanceof CorruptLogError)) throw error;
  }
  if (range.length === 0) return null;
  const last = generation.blockIndexOf(range.nextOffset - 1);
  generation.readAheadOf(generation.blocks[last] as StoredBlock);
  const { fd, path } = generation.fileOf(segment);
  return { fd, path, readBuffered: () => null, ...range };
}

export function extentInPrefix(generation: Generation, range: OffsetRange): LogExtent {
  const start = boundaryOf(generation, range.startOffset);
  const end = boundaryOf(generation, range.endOffset);
  const bytes = end.bytesBefore - start.bytesBefore;
  const firstOffset = Math.min(start.baseOffset, range.endOffset);
  return { firstOffset, nextOffset: bytes === 0 ? firstOffset : end.previousEnd, bytes };
}

export function timestampInPrefix(
  generation: Generation,
  timestamp: WallMs,
  range: OffsetRange,
  decompress: Decompress | undefined,
): TimestampOffset | null {
  for (const stored of blocksIn(generation, range)) {
    if (stored.block.maxTimestamp < timestamp) continue;
    for (const { header, bytes, at } of batchesOf(generation, stored)) {
      if (header.maxTimestamp < timestamp || !hasRecordsIn(header, range)) continue;
      const read = (): Buffer => bytes.subarray(at, at + header.sizeBytes);
      const found = findRecord(header, read, { ...range, timestamp, decompress });
      if (found !== null) return found;
    }
  }
  return null;
}

/** The largest timestamp of the batches in the range, or -1. */
export function maxTimestampInPrefix(generation: Generation, range: OffsetRange): WallMs {
  let max = -1;
  for (const stored of blocksIn(generation, range)) {
    const { baseOffset, nextOffset, maxTimestamp } = stored.block;
    if (baseOffset >= range.startOffset && nextOffset <= range.endOffset) {
      max = Math.max(max, maxTimestamp);
      continue;
    }
    for (const { header } of batchesOf(generation, stored)) {
      const isVisible = hasRecordsIn(header, range) && nextOffsetOf(header) <= range.endOffset;
      if (isVisible) max = Math.max(max, header.maxTimestamp);
    }
  }
  return max;
}

/** The start of the first batch that ends after `offset`, and the end of the batch before it. */
function boundaryOf(generation: Generation, offset: Offset) {
  const index = generation.blockIndexOf(offset);
  const previous = generation.blocks[index - 1];
  const stored = generation.blocks[index];
  let bytesBefore = previous === undefined ? 0 : previous.bytesBefore + previous.block.sizeBytes;
  let previousEnd = previous?.block.nextOffset ?? 0;
  for (const { header } of stored === undefined ? [] : batchesOf(generation, stored)) {
    const { baseOffset } = header;
    if (nextOffsetOf(header) > offset) return { baseOffset, bytesBefore, previousEnd };
    bytesBefore += header.sizeBytes;
    previousEnd = nextOffsetOf(header);
  }
  return { baseOffset: Number.POSITIVE_INFINITY, bytesBefore, previousEnd };
}

function blocksIn(generation: Generation, { startOffset, endOffset }: OffsetRange): StoredBlock[] {
  const end = generation.search(({ block }) => block.baseOffset >= endOffset);
  return generation.blocks.slice(generation.blockIndexOf(startOffset), end);
}

function hasRecordsIn(header: BatchHeader, { startOffset, endOffset }: OffsetRange): boolean {
  const { recordCount, baseOffset } = header;
  return recordCount > 0 && baseOffset < endOffset && nextOffsetOf(header) > startOffset;
}

function* batchesOf(generation: Generation, stored: StoredBlock): Generator<Batch> {
  const batch = { header: emptyHeader(), bytes: generation.read(stored), at: 0 };
  for (; batch.at < batch.bytes.length; batch.at += batch.header.sizeBytes) {
    readBatchHeader(batch.bytes, batch.at, batch.header);
    yield batch;
  }
}
