/**
 * Parses a JSON or NDJSON body into record blocks, and builds batches from blocks, each in one
 * native call on the calling thread. The result equals that of the HTTP front end's TypeScript
 * parser. Invalid or unusual input yields a fault, and that parser then produces the result or the
 * error message. See `native/core/record_cutter.h` and `native/core/record_blocks.h`.
 */
import {
  HTTP_BLOCK_BUFFER_BYTES,
  HTTP_BLOCK_BUFFERS_MAX,
  HTTP_TURN_BATCH_BYTES_MAX,
} from '../base/limits.js';
import type { WallMs } from '../base/units.js';
import { native } from './addon.js';
import { BATCH_HEADER_BYTES } from './batch.js';
import { NATIVE_CONSTANTS } from './constants.js';

/** The order must match the C++ enum. */
const PARSE_FAULTS = Object.freeze([
  'NONE',
  'NOT_UTF8',
  'NOT_JSON',
  'NOT_RECORD',
  'TOO_MANY',
  'EMPTY',
  'UNKNOWN_PARTITION',
  /** Possibly valid, but rare enough to leave to the TypeScript parser. */
  'UNUSUAL',
] as const);

export type BlockParseFault = (typeof PARSE_FAULTS)[number];

export type BlockParseRequest = {
  /** A JSON array; otherwise one record per line. */
  readonly isArray: boolean;
  readonly partitions: number;
  /** The default partition; null partitions by key. */
  readonly partition: number | null;
  /** The partition for keyless records. If null, such a record yields UNUSUAL. */
  readonly anyPartition: number | null;
  readonly nowMs: WallMs;
};

/** The records of one partition. */
export type PartitionBlocks = {
  readonly partition: number;
  readonly records: number;
  readonly blocks: Uint8Array;
};

export type ParsedBlocks = {
  readonly fault: 'NONE';
  readonly records: number;
  /** In the order in which their partitions appear. */
  readonly shares: readonly PartitionBlocks[];
  /** For each record, its index in `shares`; null if there is only one partition. */
  readonly shareOf: Int32Array | null;
  /** The buffer that backs the blocks. */
  readonly place: Buffer;
};

export type BlockParseFailure = {
  readonly fault: Exclude<BlockParseFault, 'NONE'>;
  /** The 1-based line, or the array index, of the first faulty record. */
  readonly place: number;
};

const AT_PLACE = 0;
const AT_RECORDS = 1;
const AT_SHARES = 2;
const AT_BYTES = 3;
const HEAD_FIELDS = 4;
const SHARE_FIELDS = 3;
const INT32_MAX = 2 ** 31 - 1;

/** Results of the last call. */
const fields = new Int32Array(HEAD_FIELDS + (SHARE_FIELDS + 1) * NATIVE_CONSTANTS.CUT_RECORDS_MAX);
native.setCutFields(fields);

/** Free block buffers, reused to reduce garbage collection. */
const freeBuffers: Buffer[] = [];

export function parseRecordBlocks(
  bytes: Uint8Array,
  start: number,
  length: number,
  { isArray, partitions, partition, anyPartition, nowMs }: BlockParseRequest,
): ParsedBlocks | BlockParseFailure {
  const any = anyPartition ?? -1;
  // Clamping is safe: no partition has such a large index.
  const wanted = Math.min(partition ?? -1, INT32_MAX);
  const code = native.cutRecords(bytes, start, length, isArray, partitions, wanted, any, nowMs);
  const fault = PARSE_FAULTS[code] ?? 'UNUSUAL';
  if (fault !== 'NONE') return { fault, place: fields[AT_PLACE] as number };
  const blockBytes = fields[AT_BYTES] as number;
  const place = bufferFor(blockBytes);
  native.takeBlocks(place.subarray(0, blockBytes));
  const records = fields[AT_RECORDS] as number;
  const shareCount = fields[AT_SHARES] as number;
  const shares: PartitionBlocks[] = [];
  let field = HEAD_FIELDS;
  let at = 0;
  for (let i = 0; i < shareCount; i++, field += SHARE_FIELDS) {
    const end = at + (fields[field + 2] as number);
    shares.push({
      partition: fields[field] as number,
      records: fields[field + 1] as number,
      blocks: place.subarray(at, end),
    });
    at = end;
  }
  const shareOf = shareCount === 1 ? null : fields.slice(field, field + records);
  return { fault, records, shares, shareOf, place };
}

/** Returns the buffer to the pool. The blocks must not be used afterwards. */
export function releaseBlocks({ place }: ParsedBlocks): void {
  const isUsual = place.length === HTTP_BLOCK_BUFFER_BYTES;
  if (isUsual && freeBuffers.length < HTTP_BLOCK_BUFFERS_MAX) freeBuffers.push(place);
}

/** One uncompressed batch of all the records in `blocks`, in their order. */
export function sealBatch(blocks: readonly Uint8Array[], records: number): Uint8Array {
  const into = Buffer.allocUnsafe(sealedBytesMax(blocks, records));
  return into.subarray(0, native.sealBatch(blocks, records, into));
}

/**
 * Builds batches in one reused buffer. Allocating each, at tens of megabytes per second, would keep
 * the garbage collector busy.
 */
export class BatchSealer {
  readonly #place = Buffer.allocUnsafeSlow(HTTP_TURN_BATCH_BYTES_MAX);

  /** The result is valid until the next call. */
  seal(blocks: readonly Uint8Array[], records: number): Uint8Array {
    if (sealedBytesMax(blocks, records) > this.#place.length) return sealBatch(blocks, records);
    return this.#place.subarray(0, native.sealBatch(blocks, records, this.#place));
  }
}

/** An upper bound on the size of the batch that {@link sealBatch} returns. */
export function sealedBytesMax(blocks: readonly Uint8Array[], records: number): number {
  const size = blocks.reduce((sum, { length }) => sum + length, BATCH_HEADER_BYTES);
  return size + records * NATIVE_CONSTANTS.RECORD_GROWTH_MAX;
}

function bufferFor(bytes: number): Buffer {
  if (bytes > HTTP_BLOCK_BUFFER_BYTES) return Buffer.allocUnsafeSlow(bytes);
  return freeBuffers.pop() ?? Buffer.allocUnsafeSlow(HTTP_BLOCK_BUFFER_BYTES);
}
