/** Validates the acknowledgements of a ShareFetch or ShareAcknowledge, and settles their leases. */
import type { PartitionKey } from '../../../../base/partition-key.js';
import type { Offset } from '../../../../base/units.js';
import type { Disposition } from '../../../../delivery/dispatcher-calls.js';
import {
  ACKNOWLEDGE_TYPE as TYPE,
  type ShareAcknowledgeRequest as Request,
} from '../../../../protocol/kafka/messages/share-acknowledge.js';
import type { SettleResult } from '../../../../service/delivery/delivery-types.js';
import { gather } from '../../../../service/gather.js';
import type { ShardService } from '../../../../service/service.js';
import type { SharePartition } from './share-partition.js';
import type { ShareSession } from './share-session.js';
import { OK, type Status, status } from './share-status.js';

type Batches = Request['topics'][number]['partitions'][number]['acknowledgementBatches'];
type Run = { readonly baseOffset: Offset; count: number; readonly type: number };

export type Acknowledged = { readonly key: PartitionKey; status: Status };

/** Below the request timeout of clients. */
const COMMIT_WAIT_MS = 15_000;
const TIMED_OUT = status('REQUEST_TIMED_OUT', 'The acknowledgements may still be committed.');
const NOT_HELD = status(
  'INVALID_RECORD_STATE',
  'A record is not acquired by this member. Its lock may have expired.',
);
const RENEW_CONFIG = 'share.renew.acknowledge.enable';

const STATUSES: Readonly<Record<SettleResult, Status>> = {
  ok: OK,
  stale: NOT_HELD,
  foreign: NOT_HELD,
  UNKNOWN_SUBSCRIPTION: NOT_HELD,
  NOT_AUTHORIZED: status('TOPIC_AUTHORIZATION_FAILED'),
  UNAVAILABLE: TIMED_OUT,
};

/** Reports every partition of the request, once all acknowledgements are committed. */
export function acknowledge(
  context: ShardService,
  session: ShareSession,
  request: Request,
  done: (results: readonly Acknowledged[]) => void,
): void {
  const results = request.topics.flatMap(({ topicId, partitions }) =>
    partitions.map(({ partitionIndex: partition, acknowledgementBatches: batches }) => ({
      key: { topicId, partition },
      batches,
      status: TIMED_OUT,
    })),
  );
  if (results.length === 0) return done(results);
  const configs = context.image().groupConfigs.get(session.groupId);
  const mayRenew = configs?.[RENEW_CONFIG]?.trim().toLowerCase() !== 'false';
  const apply = (key: PartitionKey, batches: Batches, then: (result: Status) => void): void => {
    if (batches.length === 0) return then(OK);
    const topic = session.topicOf(key);
    if ('errorCode' in topic) return then(topic);
    const problem = batchProblem(batches, request.isRenewAck);
    if (problem !== null) return then(status('INVALID_REQUEST', problem));
    if (!mayRenew && batches.some(({ acknowledgeTypes }) => acknowledgeTypes.includes(TYPE.renew)))
      return then(status('INVALID_RECORD_STATE', `${RENEW_CONFIG} is false for this group.`));
    settle(session.find(key), batches, then);
  };
  let isPending = true;
  const finish = (): void => {
    if (!isPending) return;
    isPending = false;
    cancelTimer();
    done(results);
  };
  const cancelTimer = context.clock.after(COMMIT_WAIT_MS, finish);
  gather<(typeof results)[number], null>(
    results,
    (entry, then) =>
      apply(entry.key, entry.batches, (result) => {
        entry.status = result;
        then(null);
      }),
    finish,
  );
}

function batchProblem(batches: Batches, isRenewAck: boolean): string | null {
  let previous = -1;
  for (const { firstOffset, lastOffset, acknowledgeTypes: types } of batches) {
    if (firstOffset <= previous || lastOffset < firstOffset)
      return 'Acknowledged offsets must ascend without overlap.';
    if (types.length !== 1 && types.length !== lastOffset - firstOffset + 1)
      return 'A batch needs one acknowledge type, or one for each offset.';
    if (types.some((type) => type < TYPE.gap || type > TYPE.renew))
      return 'An acknowledge type is unknown.';
    if (!isRenewAck && types.includes(TYPE.renew)) return 'A renewal requires IsRenewAck.';
    previous = lastOffset;
  }
  return null;
}

/** As in Kafka, nothing is applied to a partition if one of its records is not held. */
function settle(
  partition: SharePartition | undefined,
  batches: Batches,
  done: (result: Status) => void,
): void {
  if (!partition?.leases) return done(NOT_HELD);
  const { leases, leaseMs } = partition;
  const runs: Run[] = [];
  let last: Run | undefined;
  for (const { firstOffset, lastOffset, acknowledgeTypes: types } of batches) {
    for (let offset = firstOffset; offset <= lastOffset; offset++) {
      if (!leases.holds(offset)) return done(NOT_HELD);
      const type = types[types.length === 1 ? 0 : offset - firstOffset] as number;
      if (last?.type !== type || last.baseOffset + last.count !== offset) {
        last = { baseOffset: offset, count: 0, type };
        runs.push(last);
      }
      last.count++;
    }
  }
  gather<Run, SettleResult>(
    runs,
    ({ baseOffset, count, type }, then) => {
      if (!leases.settle(baseOffset, count, dispositionOf(type, leaseMs), then)) then('stale');
    },
    (results) => done(STATUSES[results.find((result) => result !== 'ok') ?? 'ok']),
  );
}

function dispositionOf(type: number, leaseMs: number): Disposition {
  if (type === TYPE.release) return { kind: 'release', delayMs: null, detail: null };
  if (type === TYPE.gap) return { kind: 'drop' };
  if (type === TYPE.reject) return { kind: 'reject', detail: null };
  return type === TYPE.renew ? { kind: 'extend', leaseMs } : { kind: 'ack' };
}
