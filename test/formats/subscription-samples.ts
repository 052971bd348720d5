/** Samples of the metadata records, controller operations and reports of subscriptions. */
import type { SubscriptionRecord } from '#src/control/image/subscription-image.js';
import type { SubscriptionOp } from '#src/control/operations.js';
import { HOLD_METHOD, type TrimHold } from '#src/delivery/bounds/hold-rpc.js';
import type { ReportReceipt } from '#src/delivery/bounds/report-rpc.js';
import type { PartitionReport } from '#src/delivery/dispatcher/ports.js';

const settings = { startOffsets: [3, 2 ** 40], configs: { s4: 's5' }, isShareGroup: true };

export const records: readonly SubscriptionRecord[] = [
  { kind: 'create-subscription', topicId: 's1', name: 's2', ...settings },
  { kind: 'create-subscription', topicId: 's1', name: 's6', ...settings },
  { kind: 'subscription-configs', topicId: 's1', name: 's2', configs: { s8: '', s7: '' } },
  {
    kind: 'subscription-consumers',
    topicId: 's1',
    name: 's6',
    consumers: [{ nodeId: 1, incarnation: 's7', reporterId: 's8', count: 2, rank: 3 }],
  },
  { kind: 'delete-subscription', topicId: 's1', name: 's6' },
];

const capacity = { endOffset: 8, count: -9, bytes: null };
const subscriptions = [{ subscriptionId: 5, floor: 6, seenLeaderEpoch: 7, capacity }];

export const reportCall: readonly [PartitionReport, ReportReceipt] = [
  { topicId: 's1', partition: 2, leaderEpoch: 3, sequence: 4, subscriptions },
  { leaderEpoch: 1, repeatInMs: 2 },
];

export const holdCall = [HOLD_METHOD.name, { subscriptionId: 1, offset: 2 } satisfies TrimHold];

export const operations: readonly SubscriptionOp[] = [
  {
    kind: 'createSubscription',
    topic: 's1',
    name: 's2',
    newTopic: { partitions: 1, replicationFactor: 2, configs: {} },
    topicId: null,
    ...settings,
  },
  { kind: 'alterSubscription', topic: 's1', name: 's2', changes: [], topicChanges: [] },
  {
    kind: 'countConsumers',
    topic: 's1',
    name: 's2',
    subscriptionId: 3,
    nodeId: 1,
    incarnation: 's7',
    reporterId: 's8',
    count: 2,
    isExclusive: true,
  },
  { kind: 'deleteSubscription', topic: 's1', name: 's2' },
];
