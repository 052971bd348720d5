/**
 * The calls to a partition leader that all HTTP reads share: offset lookup, fetch, and waiting for
 * new records. They retry during an election and throw Problem on failure.
 */
import type { TimerClock } from '../../../../base/clock.js';
import type { PartitionKey } from '../../../../base/partition-key.js';
import type { MonotonicMs, Offset } from '../../../../base/units.js';
import type {
  Extent,
  FetchOutcome,
  OffsetResult,
  OffsetQuery,
} from '../../../../partition/access.js';
import type { HttpContext } from '../context.js';
import { retryOnLeaderChange } from '../../../../service/leader-retry.js';
import { outOfRange, partitionProblem } from '../problem.js';
import type { PartitionReader } from '../../../../service/access/partition-rules.js';

export type StartOffset = Offset | 'earliest' | 'latest';

export type ReadPosition = { readonly offset: Offset; readonly isReadCommitted: boolean };

/** The size of one fetch, unless its first batch is larger. */
const FETCH_BYTES_MAX = 1 << 20;
/** A waiting reader polls at least this often, even without a notification. */
const POLL_MS_MAX = 30_000;
/** How long a read waits for an election. */
export const LEADER_MS_MAX = 5_000;

/** Resolves `earliest` and `latest` to the current offset. */
export async function resolveOffset(
  context: HttpContext,
  group: PartitionKey,
  start: StartOffset,
  isReadCommitted = false,
): Promise<Offset> {
  if (typeof start === 'number') return start;
  return (await queryLeaderOffset(context, group, { kind: start, isReadCommitted })).offset;
}

export async function queryLeaderOffset(
  context: HttpContext,
  group: PartitionKey,
  query: OffsetQuery,
): Promise<OffsetResult> {
  const deadlineMs = context.clock.monotonicMs() + LEADER_MS_MAX;
  const result = await retryOnLeaderChange<OffsetResult>(context, deadlineMs, (done) => {
    context.leader(group).offsetFor(query, -1, done);
  });
  if (result.error !== null) throw partitionProblem(result.error, null);
  return result;
}

/**
 * Fetches whole batches from the one containing `offset`, waiting up to `leaderMs` for a leader.
 */
export async function fetchFrom(
  context: HttpContext,
  group: PartitionKey,
  { offset, isReadCommitted, maxBytes = FETCH_BYTES_MAX }: ReadPosition & { maxBytes?: number },
  leaderMs = LEADER_MS_MAX,
): Promise<FetchOutcome> {
  const deadlineMs = context.clock.monotonicMs() + leaderMs;
  const outcome = await retryOnLeaderChange<FetchOutcome>(context, deadlineMs, (done) => {
    const request = {
      offset,
      maxBytes: context.quota.fetchBytesMax(maxBytes),
      isFirst: true,
      currentLeaderEpoch: -1,
      isReadCommitted,
    };
    context.leader(group).fetch(request, done);
  });
  if (outcome.error === null) return outcome;
  if (outcome.error !== 'OFFSET_OUT_OF_RANGE') throw partitionProblem(outcome.error, null);
  const extent = await new Promise<Extent>((done) => {
    context.leader(group).extent({ offset, endOffset: null }, done);
  });
  throw outOfRange(extent, offset);
}

/** The offset up to which a reader can see the log. */
export function visibleEnd(outcome: FetchOutcome, isReadCommitted: boolean): Offset {
  return isReadCommitted ? outcome.lastStableOffset : outcome.highWatermark;
}

export type Wait = ReadPosition & {
  readonly partition: PartitionReader;
  readonly clock: TimerClock;
  readonly deadlineMs: MonotonicMs;
};

/**
 * Calls `wake` once, asynchronously, when the visible end passes `offset` or the wait times out.
 * Returns a function that cancels the wait.
 */
export function onNewRecords(wait: Wait, wake: () => void) {
  const { partition, clock, offset, isReadCommitted, deadlineMs } = wait;
  let isOver = false;
  const end = (): void => {
    isOver = true;
    cancelTimer();
    cancel();
  };
  const pass = (): void => {
    if (isOver) return;
    end();
    wake();
  };
  const leftMs = Math.min(deadlineMs - clock.monotonicMs(), POLL_MS_MAX);
  const cancelTimer = clock.after(Math.max(0, leftMs), pass);
  // Deferred, so that `wake` runs neither inside the commit path nor before this function returns.
  const cancel = partition.onAdvance(offset, () => clock.soon(pass), false, isReadCommitted);
  return end;
}

/** Waits until the visible end passes `offset`, the wait times out or the client disconnects. */
export function waitForRecords(
  context: HttpContext,
  group: PartitionKey,
  position: ReadPosition,
  deadlineMs: MonotonicMs,
  gone: AbortSignal,
): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      gone.removeEventListener('abort', end);
      cancel();
      resolve();
    };
    const { clock } = context;
    const cancel = onNewRecords(
      { partition: context.leader(group), clock, deadlineMs, ...position },
      end,
    );
    gone.addEventListener('abort', end, { once: true });
  });
}
