/** Samples of the metadata records and controller operations of the AMQP topology. */
import type { TopologyChange } from '#src/control/image/topology/changes.js';
import type { TopologyRecord } from '#src/control/image/topology/topology-image.js';
import type {
  Binding,
  Declared,
  Policy,
  QueueOwner,
  QueueSettings,
} from '#src/control/image/topology/topology-types.js';

const named = { vhost: '/', name: 's1' };
const declared: Declared = {
  ...named,
  isDurable: true,
  isAutoDelete: false,
  arguments: { s2: [1.5, null, { s3: true }] },
};
const vhost = { name: 's4', defaultQueueType: 'quorum' } as const;
const exchange = { ...declared, type: 'topic', isInternal: true } as const;
const owner: QueueOwner = { nodeId: 1, incarnation: 's5', connectionId: 's6' };
const policy: Policy = { ...named, pattern: 's7', applyTo: 'all', priority: 2, definition: {} };
const binding: Binding = {
  vhost: '/',
  source: 's1',
  destinationType: 'queue',
  destination: 's1',
  routingKey: 's8',
  arguments: {},
};
const settings: Required<QueueSettings> = {
  messageTtlMs: 1,
  expiresMs: 2,
  lengthMax: 3,
  lengthBytesMax: 4,
  overflow: 'drop-head',
  priorityMax: 5,
  deliveryLimit: 6,
  deadLetterExchange: 's9',
  deadLetterRoutingKey: 's10',
  deadLetterStrategy: 'at-least-once',
  isSingleActiveConsumer: true,
  consumerTimeoutMs: 7,
  ageMsMax: 8,
  segmentBytes: 9,
  replicaCount: 10,
};
const storage = { topicId: 's11', topic: 's12', owner, isAdopted: false };

export const additions: readonly TopologyRecord[] = [
  { kind: 'put-vhost', vhost },
  { kind: 'put-policy', policy },
  { kind: 'put-exchange', exchange: { ...exchange, policy: 's1', alternate: 's13' } },
  {
    kind: 'put-queue',
    queue: { ...declared, type: 'classic', policy: null, settings, ...storage },
  },
  { kind: 'bind', binding },
];

export const removals: readonly TopologyRecord[] = [
  { kind: 'unbind', binding },
  { kind: 'delete-queue', topicId: 's11' },
  { kind: 'delete-exchange', ...named },
  { kind: 'delete-policy', ...named },
  { kind: 'delete-vhost', name: 's4' },
];

const requester = { connectionId: 's6' };
const exclusive = { owner: { ...owner, topicId: 's11' }, isServerNamed: false };

export const changes: readonly TopologyChange[] = [
  { type: 'putVhost', ...vhost },
  { type: 'deleteVhost', name: 's4' },
  { type: 'putPolicy', policy },
  { type: 'deletePolicy', ...named },
  { type: 'declareExchange', exchange },
  { type: 'deleteExchange', ...named, ifUnused: true },
  { type: 'declareQueue', ...declared, ...requester, ...exclusive },
  { type: 'adoptTopic', ...named },
  { type: 'deleteQueue', ...named, ...requester, topicId: 's11', ifUnused: true },
  { type: 'deleteExclusiveQueues', ...requester },
  { type: 'bind', binding, ...requester },
  { type: 'unbind', binding, ...requester },
];
