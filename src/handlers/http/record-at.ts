/**
 * Where in a compressed batch a time begins. A shard does not unpack batches, so it asks the main
 * thread. Main thread.
 */
import type { GroupKey } from '../../base/group.js';
import { HTTP_RECORDS_MAX } from '../../base/limits.js';
import type { Offset, WallMs } from '../../base/units.js';
import { nextOffsetOf, readBatchHeader } from '../../records/batch.js';
import type { HttpContext } from './context.js';
import { fetchFrom } from './leader-reads.js';
import { Problem } from './problem.js';
import { recordPages } from './record-pages.js';

export type RecordAtQuestion = {
  readonly group: GroupKey;
  /** In the batch that is to be unpacked; what lies before it does not count. */
  readonly offset: Offset;
  readonly timestampMs: WallMs;
};

export type RecordPlace =
  | { readonly offset: Offset; readonly timestampMs: WallMs }
  /** No record matches: the search continues after the batch. */
  | { readonly nextOffset: Offset };

/** The first record that is not older; null when the batch can not be had or unpacked now. */
export async function recordAt(
  context: HttpContext,
  { group, offset, timestampMs }: RecordAtQuestion,
): Promise<RecordPlace | null> {
  try {
    const { data } = await fetchFrom(context, group, offset);
    if (data?.kind !== 'bytes') return null;
    const batch = data.bytes.subarray(0, readBatchHeader(data.bytes, 0).sizeBytes);
    for await (const { records } of recordPages(context, batch, offset, HTTP_RECORDS_MAX)) {
      const found = records.find(({ timestamp }) => timestamp >= timestampMs);
      if (found !== undefined) return { offset: found.offset, timestampMs: found.timestamp };
    }
    return { nextOffset: nextOffsetOf(readBatchHeader(batch, 0)) };
  } catch (error) {
    if (error instanceof Problem) return null;
    throw error;
  }
}
