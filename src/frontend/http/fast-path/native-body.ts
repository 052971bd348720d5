/**
 * Parses multi-record bodies with the native parser, which accepts only common, valid input.
 * record-bodies.ts handles everything else and reports errors. Any thread.
 */
import { HTTP_FAST_PATH_BODY_BYTES_MAX } from '../../../base/limits.js';
import type { WallMs } from '../../../base/units.js';
import type { PartitionBatch } from '../handlers/produce/produce.js';
import {
  type ParsedBlocks,
  parseRecordBlocks,
  releaseBlocks,
  sealBatch,
  sealedBytesMax,
} from '../../../native/json-record-parser.js';
import type { ManyFormat } from '../body/record-bodies.js';

export type NativeParseOptions = {
  readonly format: ManyFormat;
  /** The topic's partition count. */
  readonly partitions: number;
  readonly batchBytesMax: number;
  /** The default partition; null selects it by key. */
  readonly partition: number | null;
  /** The partition for records without a key; null if none is suitable. */
  readonly anyPartition: number | null;
  readonly nowMs: WallMs;
};

/** Returns null if the body needs the general parser, or may need several batches a partition. */
export function parseBodyNatively(
  body: Buffer,
  { format, batchBytesMax, ...options }: NativeParseOptions,
): ParsedBlocks | null {
  // The native parser copies the records three times, which is too much memory for a large body.
  if (body.length > HTTP_FAST_PATH_BODY_BYTES_MAX) return null;
  const parsed = parseRecordBlocks(body, 0, body.length, {
    ...options,
    isArray: format === 'array',
  });
  if (parsed.fault !== 'NONE') return null;
  if (
    parsed.shares.every(({ blocks, records }) => sealedBytesMax([blocks], records) <= batchBytesMax)
  ) {
    return parsed;
  }
  releaseBlocks(parsed);
  return null;
}

/** Builds one batch per partition and releases the body's native blocks. */
export function batchesOf(parsed: ParsedBlocks): PartitionBatch[] {
  const { records, shares, shareOf } = parsed;
  const indexes = shares.map((): number[] => []);
  for (let index = 0; index < records; index++) indexes[shareOf?.[index] ?? 0]?.push(index);
  const batches = shares.map(({ partition, records: count, blocks }, i) => {
    return { partition, indexes: indexes[i] ?? [], bytes: sealBatch([blocks], count) };
  });
  releaseBlocks(parsed);
  return batches;
}
