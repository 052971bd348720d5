/** A request and a response of each dispatcher call. */
import type { DispatcherCalls } from '#src/delivery/dispatcher-calls.js';
import { DISPATCHER_METHODS } from '#src/delivery/dispatcher-rpc.js';

const target = { topicId: 'topic', partition: 1, subscriptionId: 2 };
const run = { baseOffset: 3, count: 4, attempt: 5, generation: 6 };
const owner = { consumerId: 'c', process: { nodeId: 1, incarnation: 'i', metadataOffset: 7 } };
const status = { offset: 3, state: 'leased', attempts: 5, untilMs: 8 } as const;
const dispositions = [
  { kind: 'ack' },
  { kind: 'return' },
  { kind: 'drop' },
  { kind: 'release', delayMs: 1, detail: 'busy' },
  { kind: 'reject', detail: null },
  { kind: 'extend', leaseMs: 2 },
] as const;
const totals = {
  delivered: 1,
  redelivered: 2,
  acked: 3,
  deadLettered: 4,
  discarded: 5,
  expired: 6,
  dropped: 7,
  filtered: 8,
  duplicates: 9,
};
const counts = { floor: 1, available: 2, scheduled: 3, leased: 4, retrying: 5, deadLettering: 6 };
const stats = { ...counts, oldestAtMs: 7, isStateFull: false, moveRefusal: null, totals };

const calls: DispatcherCalls = {
  open: [null, null],
  lease: [
    {
      owner,
      countMax: 1,
      bytesMax: 2,
      leaseMs: 3,
      waitMs: 4,
      turn: { priority: -5, readySinceMs: 6 },
    },
    { runs: [run], deadlineMs: 8, hasMore: true },
  ],
  settle: [
    {
      consumerId: 'c',
      items: dispositions.map((disposition) => ({ run, disposition })),
      isRetry: true,
    },
    ['ok', 'ok', 'ok', 'ok', 'stale', 'foreign'],
  ],
  sync: [{ consumerId: 'c', held: [run], abandoned: [run] }, { lost: [run] }],
  ackAll: [{ leases: [{ consumerId: 'c', runs: [run] }], isRetry: true }, true],
  prepareAcks: [{ token: 't', leases: [{ consumerId: 'c', runs: [run] }] }, false],
  commitAcks: [{ token: 't' }, null],
  stats: [null, stats],
  audit: [
    null,
    {
      ...stats,
      logStartOffset: 1,
      endOffset: 2,
      stored: 3,
      replayed: 4,
      skipped: 5,
      bypassed: 6,
      truncated: 7,
      deletedUnread: 8,
      latency: { buckets: [[1, 2]], maxMs: 3 },
      holders: [{ consumerId: 'c', nodeId: 1, count: 2, offset: 3, heldMs: 4 }],
      mostAttempted: { offset: 3, attempts: 5 },
    },
  ],
  list: [{ state: 'leased', countMax: 1 }, [status]],
  inspect: [{ offsets: [3, 4] }, [status, null]],
  cancel: [{ offset: 3 }, status],
  purge: [null, { count: 1 }],
  seek: [{ offset: 3 }, null],
  redrive: [
    { countMax: 3, topic: 't', requester: { principal: 'User:a', host: '::1' } },
    { count: 1, refusedCount: 2, refusal: 'full' },
  ],
};

export const dispatcherCalls = Object.entries(calls).map(([key, [request, response]]) => {
  const { name, isRequest, isResponse } = DISPATCHER_METHODS[key as keyof DispatcherCalls];
  const isValid = isRequest({ target, request }) && isResponse(response);
  return `${name} ${isValid ? JSON.stringify([{ target, request }, response]) : 'is refused'}`;
});
