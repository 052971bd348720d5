/**
 * Bodies of many records cut by native code, which takes what is usual and right; everything else
 * is record-bodies.ts' to read, and to name what is wrong with it. Any thread.
 */
import { HTTP_HOT_BODY_BYTES_MAX } from '../../../base/limits.js';
import type { WallMs } from '../../../base/units.js';
import type { ShareBatch } from '../handlers/produce/produce.js';
import {
  type CutBody,
  cutRecords,
  releaseBlocks,
  sealBatch,
  sealedBytesMax,
} from '../../../native/record-cutter.js';
import type { ManyFormat } from '../body/record-bodies.js';

export type CutAsked = {
  readonly format: ManyFormat;
  /** Of the topic. */
  readonly partitions: number;
  readonly batchBytesMax: number;
  /** For records that name none; null: by key. */
  readonly partition: number | null;
  /** For records without a key; null: there is none that would do. */
  readonly anyPartition: number | null;
  readonly nowMs: WallMs;
};

/** Returns null if the body needs the general parser, or may need several batches a partition. */
export function cutBody(
  body: Buffer,
  { format, batchBytesMax, ...asked }: CutAsked,
): CutBody | null {
  // The native parser copies the records three times, which is too much memory for a large body.
  if (body.length > HTTP_HOT_BODY_BYTES_MAX) return null;
  const cut = cutRecords(body, 0, body.length, { ...asked, isArray: format === 'array' });
  if (cut.fault !== 'NONE') return null;
  if (
    cut.shares.every(({ blocks, records }) => sealedBytesMax([blocks], records) <= batchBytesMax)
  ) {
    return cut;
  }
  releaseBlocks(cut);
  return null;
}

/** The body's blocks are used up. */
export function batchesOf(cut: CutBody): ShareBatch[] {
  const { records, shares, shareOf } = cut;
  const places = shares.map((): number[] => []);
  for (let place = 0; place < records; place++) places[shareOf?.[place] ?? 0]?.push(place);
  const batches = shares.map(({ partition, records: count, blocks }, i) => {
    return { partition, places: places[i] ?? [], bytes: sealBatch([blocks], count) };
  });
  releaseBlocks(cut);
  return batches;
}
