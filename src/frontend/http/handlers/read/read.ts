/**
 * Reads records for HTTP: fetches committed batches from the leader, decompresses them and selects
 * the requested records. A read at the log end long-polls.
 */
import type { Offset } from '../../../../base/units.js';
import type { PartitionKey } from '../../../../base/partition-key.js';
import type { AbortedList } from '../../../../records/batch-filter.js';
import type { HttpContext } from '../context.js';
import {
  fetchFrom,
  LEADER_MS_MAX,
  waitForRecords,
  type StartOffset,
  resolveOffset,
  visibleEnd,
} from './leader-reads.js';
import { type RecordPage, recordPages, UnreadableBatch } from '../../../../service/record-pages.js';
import { Problem } from '../problem.js';

export const READ_RECORDS_DEFAULT = 500;
/** How long past its wait a read keeps skipping markers and aborted records to fill a page. */
export const SKIP_MS_MAX = 1_000;

export type ReadQuery = {
  readonly offset: StartOffset;
  /** Maximum number of records. */
  readonly max: number;
  readonly waitMs: number;
  readonly isReadCommitted: boolean;
  /** How long to wait for an election. Defaults to LEADER_MS_MAX. */
  readonly leaderMs?: number;
  /** The caller may deliver only some of the records, and charges the quota for those. */
  readonly isChargedByCaller?: boolean;
};

export type ReadResult = RecordPage & {
  readonly highWatermark: Offset;
  readonly lastStableOffset: Offset;
  readonly logStartOffset: Offset;
};

const NOTHING = new Uint8Array();

/** One page of records. `gone` ends a wait early. Throws Problem. */
export async function readRecords(
  context: HttpContext,
  group: PartitionKey,
  query: ReadQuery,
  gone: AbortSignal,
): Promise<ReadResult> {
  const pages = readPages(context, group, query, gone);
  const { value } = await pages.next();
  await pages.return();
  return value as ReadResult;
}

/** All pages of the first fetch that has records, or one empty page when the wait is over. */
export async function* readPages(
  context: HttpContext,
  group: PartitionKey,
  { offset, max, waitMs, isReadCommitted, leaderMs = LEADER_MS_MAX, isChargedByCaller }: ReadQuery,
  gone: AbortSignal,
): AsyncGenerator<ReadResult, void> {
  const { clock } = context;
  const deadlineMs = clock.monotonicMs() + waitMs;
  let from = await resolveOffset(context, group, offset, isReadCommitted);
  for (;;) {
    const outcome = await fetchFrom(context, group, { offset: from, isReadCommitted }, leaderMs);
    const { highWatermark, lastStableOffset, logStartOffset } = outcome;
    const end = visibleEnd(outcome, isReadCommitted);
    const bytes = outcome.data?.kind === 'bytes' ? outcome.data.bytes : NOTHING;
    const fetchedFrom = from;
    let hasYielded = false;
    for await (const page of readablePages(bytes, from, max, outcome.aborted)) {
      from = page.nextOffset;
      const count = page.records.length;
      const graceMs = fetchedFrom < from && from < end ? SKIP_MS_MAX : 0;
      if (count === 0 && !gone.aborted && clock.monotonicMs() < deadlineMs + graceMs) break;
      const charged = isChargedByCaller ? [] : page.records;
      const pageBytes = charged.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
      if (count > 0) context.sent(group.topicId, hasYielded ? 0 : bytes.length, count, pageBytes);
      hasYielded = true;
      yield { highWatermark, lastStableOffset, logStartOffset, ...page };
    }
    if (hasYielded) return;
    // Skip batches that contain no records for the client.
    if (from > fetchedFrom) continue;
    const position = { offset: Math.max(end, from), isReadCommitted };
    await waitForRecords(context, group, position, deadlineMs, gone);
  }
}

/** Throws Problem 500 at a batch that cannot be decoded. */
async function* readablePages(
  bytes: Uint8Array,
  from: Offset,
  max: number,
  aborted: AbortedList,
): AsyncGenerator<RecordPage, void> {
  try {
    yield* recordPages(bytes, from, max, aborted);
  } catch (error) {
    if (!(error instanceof UnreadableBatch)) throw error;
    throw new Problem(500, 'UNREADABLE_BATCH', error.message, { nextOffset: error.nextOffset });
  }
}
