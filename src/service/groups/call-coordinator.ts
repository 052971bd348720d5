/**
 * Calls a group's coordinator, retrying while it moves or loads. Retries are safe because the
 * coordinator checks member ids and generations.
 */
import type { MonotonicMs, Offset } from '../../base/units.js';
import type { GroupError } from '../../groups/group-types.js';
import type { GroupCalls } from '../backend.js';
import type { GroupSession } from './group-session.js';

/** The request was not executed: the coordinator is elsewhere or not ready. */
const MOVED: ReadonlySet<GroupError> = new Set([
  'NOT_COORDINATOR',
  'COORDINATOR_NOT_AVAILABLE',
  'COORDINATOR_LOAD_IN_PROGRESS',
]);
/** The member's generation has ended, and it must rejoin. */
export const REJOIN_ERRORS: ReadonlySet<GroupError> = new Set([
  'REBALANCE_IN_PROGRESS',
  'ILLEGAL_GENERATION',
  'UNKNOWN_MEMBER_ID',
]);
const TIMEOUT_MS = 5_000;
const RETRY_MS = 100;

export type Timeouts = {
  /** Timeout of one attempt. */
  readonly timeoutMs: number;
  readonly deadlineMs: MonotonicMs;
};

/** Returns null at the deadline. The default `times` suit calls that do not await a rebalance. */
export async function callCoordinator<M extends keyof GroupCalls>(
  service: GroupSession,
  method: M,
  request: GroupCalls[M][0],
  times: Timeouts = defaultTimeouts(service.clock.monotonicMs()),
): Promise<GroupCalls[M][1] | null> {
  const { timeoutMs, deadlineMs } = times;
  await service.ensureOffsetsTopic();
  for (;;) {
    const response = await service.callGroup(method, request.groupId, request, timeoutMs);
    if (response !== null && !errorsOf(response).some((error) => MOVED.has(error))) return response;
    if (service.clock.monotonicMs() + RETRY_MS >= deadlineMs) return null;
    await new Promise<void>((resolve) => service.clock.after(RETRY_MS, resolve));
  }
}

function defaultTimeouts(nowMs: MonotonicMs): Timeouts {
  return { timeoutMs: TIMEOUT_MS, deadlineMs: nowMs + TIMEOUT_MS };
}

type Partitions = readonly { readonly error: GroupError | null }[];
type Response = {
  readonly error?: GroupError | null;
  readonly topics?: readonly { readonly partitions: Partitions }[];
};

/** The top-level error of a response, or else its partition errors. */
export function errorsOf(response: GroupCalls[keyof GroupCalls][1]): GroupError[] {
  const { error = null, topics = [] } = response as Response;
  if (error !== null) return [error];
  return topics.flatMap(({ partitions }) => partitions.flatMap((p) => p.error ?? []));
}

/** A partition of an offset commit that has no leader epoch or metadata. */
export function committedAt({ partition, offset }: { partition: number; offset: Offset }) {
  return {
    partitionIndex: partition,
    committedOffset: offset,
    committedLeaderEpoch: -1,
    committedMetadata: '',
  };
}
