/**
 * Finds a record by timestamp inside a compressed batch. Shards delegate this to the main thread,
 * so that decompression does not block them.
 */
import type { PartitionKey } from '../base/partition-key.js';
import { HTTP_RECORDS_MAX } from '../base/limits.js';
import type { Offset, WallMs } from '../base/units.js';
import { nextOffsetOf, readBatchHeader } from '../records/batch.js';
import { recordPages, UnreadableBatch } from './record-pages.js';
import type { TimerClock } from '../base/clock.js';
import type { FetchOutcome, PartitionAccess } from '../partition/access.js';
import { retryOnLeaderChange } from './leader-retry.js';

const ELECTION_WAIT_MS = 5_000;

export type RecordAtQuery = {
  readonly group: PartitionKey;
  /** An offset in the batch to search. Earlier records are ignored. */
  readonly offset: Offset;
  readonly timestampMs: WallMs;
};

type RecordPlace = { readonly offset: Offset; readonly timestampMs: WallMs };

/** The first record at or after the time; else the newest record and the end of the batch. */
export type BatchSearch =
  | { readonly match: RecordPlace }
  | { readonly newest: RecordPlace; readonly nextOffset: Offset };

/** Null when the batch cannot be read or decompressed now. */
export async function recordAt(
  context: {
    readonly clock: TimerClock;
    leader(key: PartitionKey): Pick<PartitionAccess, 'fetch'>;
  },
  { group, offset, timestampMs }: RecordAtQuery,
): Promise<BatchSearch | null> {
  try {
    const request = { offset, maxBytes: 1, isFirst: true, currentLeaderEpoch: -1 };
    const deadlineMs = context.clock.monotonicMs() + ELECTION_WAIT_MS;
    const { data } = await retryOnLeaderChange<FetchOutcome>(context, deadlineMs, (done) => {
      context.leader(group).fetch(request, done);
    });
    if (data?.kind !== 'bytes') return null;
    const header = readBatchHeader(data.bytes, 0);
    const batch = data.bytes.subarray(0, header.sizeBytes);
    let newest: RecordPlace = { offset: -1, timestampMs: -1 };
    for await (const { records } of recordPages(batch, offset, HTTP_RECORDS_MAX)) {
      for (const record of records) {
        if (record.timestamp <= newest.timestampMs) continue;
        newest = { offset: record.offset, timestampMs: record.timestamp };
        if (record.timestamp >= timestampMs) return { match: newest };
      }
    }
    return { newest, nextOffset: nextOffsetOf(header) };
  } catch (error) {
    if (error instanceof UnreadableBatch) return null;
    throw error;
  }
}
