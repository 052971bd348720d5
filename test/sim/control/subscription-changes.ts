/** Changes of queues and subscriptions in a control plan, and the check of their results. */
import type { Prng } from '#src/base/prng.js';
import type { ClusterImage } from '#src/control/image/image.js';
import { FEATURE_LEVEL_QUEUES, type MetadataRecord } from '#src/control/image/records.js';
import { changesOf, type Outcome, type SubscriptionOp } from '#src/control/operations.js';
import { consumerOpOf, isConsumerResultTrue } from './consumer-changes.js';

export type SubscriptionChange = {
  readonly kind: 'subscription';
  readonly node: number;
  /** Stands for the topic's name. */
  readonly name: number;
  readonly what: 'queue' | 'create' | 'alter' | 'delete' | 'attach';
  readonly subscription: string;
  readonly leaseMs: number;
};

/** Share of the plans with such changes. */
const SUBSCRIBED = 0.2;

export function makeSubscriptionChanges(
  random: Prng,
  shape: Readonly<Record<'names' | 'nodes' | 'faultsUntilMs', number>>,
) {
  if (!random.chance(SUBSCRIBED)) return [];
  return Array.from({ length: random.int(40, 120) }, () => {
    const operation: SubscriptionChange = {
      kind: 'subscription',
      node: random.int(1, shape.nodes + 1),
      name: random.int(0, Math.min(3, shape.names)),
      what: random.pick(['queue', 'create', 'alter', 'delete', 'attach', 'attach'] as const),
      subscription: random.pick(['a', 'b']),
      leaseMs: random.int(1_000, 60_000),
    };
    return { atMs: random.float() * shape.faultsUntilMs, operation };
  });
}

export function subscriptionOpOf(
  change: SubscriptionChange,
  topic: string,
  image: ClusterImage,
): SubscriptionOp {
  const { what, subscription: name } = change;
  const configs = { 'lease.ms': String(change.leaseMs) };
  if (what === 'attach') return consumerOpOf(image, { topic, name }, change.node, change.leaseMs);
  if (what === 'delete') return { kind: 'deleteSubscription', topic, name };
  if (what === 'alter') {
    return {
      kind: 'alterSubscription',
      topic,
      name,
      changes: changesOf(configs),
      topicChanges: [],
    };
  }
  const newTopic = what === 'queue' ? { partitions: 1, replicationFactor: 1, configs: {} } : null;
  const start = { topicId: null, startOffsets: [], isShareGroup: false };
  return { kind: 'createSubscription', topic, name, newTopic, configs, ...start };
}

export function isSubscriptionResultTrue(
  image: ClusterImage,
  op: SubscriptionOp,
  error: Outcome['error'],
): boolean {
  if (op.kind === 'countConsumers' && error !== 'UNSUPPORTED_VERSION') {
    return isConsumerResultTrue(image, op, error);
  }
  const topic = image.topics.get(op.topic);
  const stored = topic && image.subscriptionsByTopic.get(topic.topicId)?.get(op.name);
  const leaseMs = stored?.configs['lease.ms'];
  switch (error) {
    case null:
      if (op.kind === 'createSubscription') return leaseMs === op.configs['lease.ms'];
      return leaseMs === (op.kind === 'alterSubscription' ? op.changes[0]?.value : undefined);
    case 'UNSUPPORTED_VERSION':
      return image.featureLevel < FEATURE_LEVEL_QUEUES;
    case 'TOPIC_ALREADY_EXISTS':
      return topic !== undefined;
    case 'UNKNOWN_TOPIC_OR_PARTITION':
    case 'INVALID_REPLICATION_FACTOR':
      return topic === undefined;
    default:
      return error === (stored === undefined ? 'RESOURCE_NOT_FOUND' : 'DUPLICATE_RESOURCE');
  }
}

const CAUSES: Partial<Record<MetadataRecord['kind'], SubscriptionOp['kind']>> = {
  'create-subscription': 'createSubscription',
  'subscription-configs': 'alterSubscription',
  'delete-subscription': 'deleteSubscription',
};

/** The request, and its topic, that must be open for this record to follow `image`. */
export function subscriptionCauseOf(
  image: ClusterImage,
  record: MetadataRecord,
): [SubscriptionOp['kind'], string] | null {
  const kind = CAUSES[record.kind];
  if (kind === undefined || !('topicId' in record)) return null;
  return [kind, image.topicsById.get(record.topicId)?.name ?? ''];
}
