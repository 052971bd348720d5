/** The RPC methods that the leader of a data partition serves from its attribute index. */
import {
  type Check,
  isBytes,
  isCount,
  isFlag,
  isInteger,
  isText,
  listOf,
  oneOf,
  optional,
  orNull,
  shape,
} from '../../base/checks.js';
import type { PartitionKey } from '../../base/partition-key.js';
import type { LeaderRpc, RpcMethod } from '../../partition/routing/leader-rpc.js';
import { PRIORITY_MAX } from '../attributes.js';
import type {
  Backlog,
  BacklogRequest,
  MessageSource,
  SourceCalls,
  Taken,
  TakeRequest,
} from '../message-source.js';
import type { PollRules } from '../poll-budget.js';
import type { FindRequest, Found } from './find.js';

type Kind = keyof SourceCalls;
export type SourceCall = { [K in Kind]: { kind: K; request: SourceCalls[K][0] } }[Kind];
export type SourceResponse = SourceCalls[Kind][1];

/** How long a call may wait for an index that is still being built. */
export const BUILD_WAIT_MS = 2_000;
const NETWORK_WAIT_MS = 2_000;
const WAIT_MS_MAX = 3_600_000;

const isNumber: Check = Number.isFinite;
const isPriority: Check = (value) => isCount(value) && (value as number) <= PRIORITY_MAX;
const isEpochEnds = listOf(listOf(isCount));
const isPosition = shape({
  floor: isCount,
  lanes: listOf(
    shape({ priority: isPriority, offset: isCount, dueAtMs: isCount, dueOffset: isCount }),
  ),
  seenOffset: isCount,
  seenLeaderEpoch: isInteger,
  priorEpochs: (value) => value === undefined || isEpochEnds(value),
});
const isPolicy = shape({
  priorityMax: isCount,
  ttlMs: orNull(isCount),
  isKeyOrdered: isFlag,
  tagFilter: orNull(isText),
  sqlFilter: orNull(isText),
  keyFilter: optional(isText),
  selector: optional(isText),
  excludedHeader: optional(isText),
  deduplicationWindowMs: isCount,
  isReadCommitted: isFlag,
});
const RUN = {
  baseOffset: isCount,
  count: isCount,
  bytes: isCount,
  priority: isPriority,
  dueAtMs: isCount,
  expiresAtMs: isCount,
  keyHash: isCount,
  group: isCount,
  sinceMs: isCount,
};
const isRuns = listOf(shape(RUN));

function callWith(fields: Record<string, Check>): Check {
  return shape({ request: shape({ position: isPosition, policy: isPolicy, ...fields }) });
}

const RESPONSES: Record<Kind, Check> = {
  take: shape({
    runs: isRuns,
    position: isPosition,
    filteredCount: isCount,
    duplicateCount: isCount,
    skippedCount: isCount,
    passedCount: orNull(isCount),
    isCaughtUp: isFlag,
    logStartOffset: isCount,
    divergedAt: orNull(isCount),
    isFilterFailed: optional(isFlag),
  }),
  backlog: shape({
    dueCount: isCount,
    scheduledCount: isCount,
    gapCount: isCount,
    passedCount: orNull(isCount),
    bytes: isCount,
    oldestAtMs: orNull(isCount),
    nextExpiryAtMs: orNull(isCount),
    logStartOffset: isCount,
    cleanedOffset: isInteger,
    end: isPosition,
  }),
  browse: isRuns,
  locate: listOf(
    orNull(shape({ ...RUN, timestamp: isCount, isTaken: isFlag, skipReason: orNull(isText) })),
  ),
  classify: listOf(listOf(isCount)),
};

export const SOURCE_METHOD: RpcMethod<SourceCall, SourceResponse | null> = {
  name: 'message-source',
  isRequest: oneOf({
    take: callWith({ mode: isText, countMax: isCount, nowMs: isNumber, waitMs: isNumber }),
    backlog: callWith({
      nowMs: isNumber,
      wait: orNull(shape({ offset: isInteger, ms: isNumber })),
    }),
    browse: callWith({ state: isText, countMax: isCount, nowMs: isNumber }),
    locate: callWith({ offsets: listOf(isCount) }),
    classify: callWith({
      batches: listOf(shape({ classifier: isText, offsets: listOf(isCount) })),
    }),
  }),
  isResponse: orNull((value) => Object.values(RESPONSES).some((check) => check(value))),
};

/** Responds null if the partition is unavailable. */
export const FIND_METHOD: RpcMethod<FindRequest, Found | null> = {
  name: 'find-messages',
  isRequest: shape({
    by: isText,
    value: isBytes,
    fromOffset: isCount,
    endOffset: optional(isCount),
    countMax: isCount,
  }),
  isResponse: orNull(
    shape({
      matches: listOf(shape({ offset: isCount, timestamp: isNumber })),
      nextOffset: orNull(isCount),
    }),
  ),
};

/** The duration of a call's long poll. */
export function waitMsOf({ kind, request }: SourceCall): number {
  if (kind === 'take') return Math.min(request.waitMs, WAIT_MS_MAX);
  return kind === 'backlog' ? Math.min(request.wait?.ms ?? 0, WAIT_MS_MAX) : 0;
}

export const TAKE_POLLS: PollRules<SourceCall, SourceResponse | null> = {
  intervalMs: 500,
  waitMsOf,
  withoutWait: ({ request }) => ({
    kind: 'take',
    request: { ...(request as TakeRequest), waitMs: 0 },
  }),
  isIdle: (taken: Taken | null) => taken?.runs.length === 0 && taken.isCaughtUp,
};

export const BACKLOG_POLLS: PollRules<SourceCall, SourceResponse | null> = {
  intervalMs: 5_000,
  waitMsOf,
  withoutWait: ({ request }) => ({
    kind: 'backlog',
    request: { ...(request as BacklogRequest), wait: null },
  }),
  isIdle: (backlog: Backlog | null, { request }) =>
    backlog?.end.floor === (request as BacklogRequest).wait?.offset,
};

/** Each call makes one attempt at the partition's leader. Any thread. */
export function messageSource(rpc: Pick<LeaderRpc, 'call'>, key: PartitionKey): MessageSource {
  return (kind, request, done) => {
    const call = { kind, request } as SourceCall;
    const timeoutMs = waitMsOf(call) + BUILD_WAIT_MS + NETWORK_WAIT_MS;
    let isCancelled = false;
    const cancel = rpc.call(SOURCE_METHOD, { key, request: call, timeoutMs }, (result) => {
      if (!isCancelled) done(result.error === null ? result.response : null);
    });
    return () => {
      isCancelled = true;
      cancel();
    };
  };
}
