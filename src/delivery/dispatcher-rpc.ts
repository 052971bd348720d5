/** The dispatcher's calls as RPC methods, addressed to a partition of the state topic. */
import {
  type Check,
  isCount,
  isFlag,
  isInteger,
  isText,
  listOf,
  mapOf,
  oneOf,
  optional,
  orNull,
  shape,
} from '../base/checks.js';
import type { RpcMethod } from '../partition/routing/leader-rpc.js';
import type { DispatcherCalls, LeaseRequest, SubscriptionPartition } from './dispatcher-calls.js';
import type { PollRules } from './poll-budget.js';

export type TargetedCall = {
  readonly target: SubscriptionPartition;
  readonly request: DispatcherCalls[keyof DispatcherCalls][0];
};

function among(...values: readonly unknown[]): Check {
  return (value) => values.includes(value);
}

/** Callers pass Infinity for no limit. */
const isLimit: Check = (value) => isCount(value) || value === Infinity;
const isNull = among(null);
const isTime = orNull(Number.isFinite);
const isError = among('UNAVAILABLE', 'INDEFINITE', 'UNKNOWN_SUBSCRIPTION');
export const isTarget = shape({ topicId: isText, partition: isCount, subscriptionId: isCount });
const isRun = shape({ baseOffset: isCount, count: isCount, attempt: isCount, generation: isCount });
export const isConsumerLeases = shape({ consumerId: isText, runs: listOf(isRun) });
const isProcess = shape({ nodeId: isCount, incarnation: isText, metadataOffset: isCount });
const isStatus = shape({ offset: isCount, state: isText, attempts: isCount, untilMs: isTime });

const isLeaseRequest = shape({
  owner: shape({ consumerId: isText, process: orNull(isProcess) }),
  consumer: optional(
    shape({ protocol: isText, principal: isText, address: isText, name: orNull(isText) }),
  ),
  countMax: isLimit,
  bytesMax: isLimit,
  leaseMs: orNull(isCount),
  waitMs: isCount,
  turn: optional(shape({ priority: Number.isFinite, readySinceMs: Number.isFinite })),
  selector: optional(isText),
});

const isSettleItem = shape({
  run: isRun,
  disposition: oneOf({
    ack: shape({}),
    return: shape({}),
    drop: shape({}),
    release: shape({ delayMs: orNull(isCount), detail: orNull(isText) }),
    reject: shape({ detail: orNull(isText) }),
    extend: shape({ leaseMs: isCount }),
  }),
});

const isStats = shape({
  floor: isCount,
  available: isCount,
  scheduled: isCount,
  leased: isCount,
  retrying: isCount,
  deadLettering: isCount,
  oldestAtMs: isTime,
  isStateFull: isFlag,
  moveRefusal: orNull(isText),
  totals: mapOf(isCount),
});

const isHolder = shape({
  consumerId: isText,
  nodeId: orNull(isCount),
  count: isCount,
  offset: isCount,
  heldMs: Number.isFinite,
});

const hasAuditFields = shape({
  logStartOffset: isCount,
  endOffset: isCount,
  stored: isInteger,
  replayed: isCount,
  skipped: isInteger,
  bypassed: isCount,
  truncated: isCount,
  deletedUnread: isCount,
  latency: shape({ buckets: listOf(listOf(isCount)), maxMs: Number.isFinite }),
  holders: listOf(isHolder),
  mostAttempted: orNull(shape({ offset: isCount, attempts: isCount })),
});

function method(name: string, request: Check, response: Check): RpcMethod<TargetedCall, unknown> {
  return {
    name: `dispatcher-${name}`,
    isRequest: shape({ target: isTarget, request }),
    isResponse: (value) => isError(value) || response(value),
  };
}

export const DISPATCHER_METHODS = {
  open: method('open', isNull, isNull),
  lease: method(
    'lease',
    isLeaseRequest,
    shape({
      runs: listOf(isRun),
      deadlineMs: isTime,
      hasMore: isFlag,
      hasGroups: optional(isFlag),
      isSelectorFailed: optional(isFlag),
    }),
  ),
  settle: method(
    'settle',
    shape({ consumerId: isText, items: listOf(isSettleItem), isRetry: isFlag }),
    listOf(among('ok', 'stale', 'foreign')),
  ),
  sync: method(
    'sync',
    shape({
      consumerId: isText,
      held: listOf(isRun),
      abandoned: listOf(isRun),
      keepsGroups: optional(isFlag),
    }),
    shape({ lost: listOf(isRun) }),
  ),
  ackAll: method('ack-all', shape({ leases: listOf(isConsumerLeases), isRetry: isFlag }), isFlag),
  prepareAcks: method(
    'prepare-acks',
    shape({ token: isText, leases: listOf(isConsumerLeases) }),
    isFlag,
  ),
  commitAcks: method('commit-acks', shape({ token: isText }), isNull),
  stats: method('stats', isNull, isStats),
  audit: method('audit', isNull, (value) => isStats(value) && hasAuditFields(value)),
  list: method('list', shape({ state: isText, countMax: isLimit }), listOf(isStatus)),
  inspect: method('inspect', shape({ offsets: listOf(isCount) }), listOf(orNull(isStatus))),
  cancel: method('cancel', shape({ offset: isCount }), orNull(isStatus)),
  purge: method('purge', isNull, shape({ count: isCount })),
  seek: method('seek', shape({ offset: isCount }), isNull),
  redrive: method(
    'redrive',
    shape({
      countMax: isLimit,
      topic: orNull(isText),
      requester: shape({ principal: isText, host: isText }),
    }),
    shape({ count: isCount, refusedCount: isCount, refusal: orNull(isText) }),
  ),
} satisfies Record<keyof DispatcherCalls, unknown>;

export function waitMsOf({ request }: TargetedCall): number {
  return request !== null && 'waitMs' in request ? request.waitMs : 0;
}

/** For a lease call. */
export function withoutWait({ target, request }: TargetedCall): TargetedCall {
  return { target, request: { ...(request as LeaseRequest), waitMs: 0 } };
}

export const LEASE_POLLS: PollRules<TargetedCall, unknown> = {
  intervalMs: 500,
  waitMsOf,
  withoutWait,
  isIdle: (response) => {
    const leased = response as DispatcherCalls['lease'][1] | string;
    return typeof leased !== 'string' && leased.runs.length === 0 && !leased.hasMore;
  },
};
