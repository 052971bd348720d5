/**
 * Brokers create internal topics on first use. Unlike in Kafka, clients may not: groups hash to the
 * partitions of `__consumer_offsets`, so a badly chosen layout would be permanent.
 */
import { BATCH_BYTES_MAX } from '../base/limits.js';
import {
  DELIVERY_TOPIC,
  isInternalTopic,
  OFFSETS_TOPIC,
  type PartitionKey,
  TRANSACTIONS_TOPIC,
} from '../base/partition-key.js';
import type { ClusterImage } from '../control/image/image.js';
import type { Refusal } from '../control/operations.js';
import { LograftError } from '../base/errors.js';
import { OFFSETS_BATCH_BYTES_MAX } from '../groups/limits.js';
import { TRANSACTION_BATCH_BYTES_MAX } from '../transactions/limits.js';
import type { Backend } from './backend.js';
import { hasTransactions } from './transaction-lookup.js';

/** Why a client may not create a topic of this name; null when the controller is to decide. */
export function refuseInternalTopic(image: ClusterImage, name: string): Refusal | null {
  if (!isInternalTopic(name) || image.topics.has(name)) return null;
  const message = `Topic '${name}' is internal: the brokers create it when it is needed.`;
  return { error: 'INVALID_REQUEST', message };
}

const CREATE_MS_MAX = 5_000;

/** Kafka's size for internal topics. The log before a snapshot is deleted in whole segments. */
const SEGMENT_BYTES = '104857600';

const DELIVERY_PARTITIONS_MIN = 6;
const DELIVERY_PARTITIONS_MAX = 48;
/** A change to a subscription is one batch, however many messages it touches. */
const DELIVERY_BATCH_BYTES_MAX = 64 << 20;

const HOLDING_PARTITIONS = 3;

type Layout = {
  partitions: number;
  replicationFactor: number;
  batchBytesMax: number;
  isQueue?: boolean;
};

export function ensureOffsetsTopic(context: Backend): Promise<void> {
  return ensureTopic(context, OFFSETS_TOPIC, {
    partitions: context.settings.offsetsPartitions,
    replicationFactor: context.settings.offsetsReplicationFactor,
    batchBytesMax: OFFSETS_BATCH_BYTES_MAX,
  });
}

/** Every release has reserved the name, so an existing topic is never a user's. */
export async function ensureTransactionsTopic(context: Backend): Promise<void> {
  if (!hasTransactions(context.image())) return;
  await ensureTopic(context, TRANSACTIONS_TOPIC, {
    partitions: context.settings.transactionsPartitions,
    replicationFactor: context.settings.transactionsReplicationFactor,
    batchBytesMax: TRANSACTION_BATCH_BYTES_MAX,
  });
}

/** One partition per shard of the cluster. Only for a feature level that has subscriptions. */
export function ensureDeliveryTopic(context: Backend): Promise<void> {
  const shards = [...context.image().brokers.values()].reduce((sum, node) => sum + node.shards, 0);
  return ensureTopic(context, DELIVERY_TOPIC, {
    partitions: Math.min(Math.max(shards, DELIVERY_PARTITIONS_MIN), DELIVERY_PARTITIONS_MAX),
    replicationFactor: context.settings.offsetsReplicationFactor,
    batchBytesMax: DELIVERY_BATCH_BYTES_MAX,
  });
}

/** As a queue, it is trimmed behind the subscription that the controller gives it. */
export function ensureHoldingTopic(context: Backend, name: string): Promise<void> {
  return ensureTopic(context, name, {
    partitions: HOLDING_PARTITIONS,
    replicationFactor: context.settings.offsetsReplicationFactor,
    batchBytesMax: BATCH_BYTES_MAX,
    isQueue: true,
  });
}

/** Null while the topic does not exist. Only for a feature level that has the topic. */
export async function ensureCoordinatorTopic(
  context: Backend,
  name: string,
  layout: Pick<Layout, 'partitions' | 'batchBytesMax'>,
  partition: number,
): Promise<PartitionKey | null> {
  const replicationFactor = context.settings.offsetsReplicationFactor;
  await ensureTopic(context, name, { ...layout, replicationFactor });
  const topic = context.image().topics.get(name);
  return topic === undefined ? null : { topicId: topic.topicId, partition };
}

export async function ensureTopic(context: Backend, name: string, layout: Layout): Promise<void> {
  if (context.image().topics.has(name)) return;
  const { partitions, replicationFactor, batchBytesMax, isQueue } = layout;
  // Coordinators need these settings, regardless of the broker's topic defaults.
  const configs = {
    'max.message.bytes': String(batchBytesMax),
    'segment.bytes': SEGMENT_BYTES,
    ...(isQueue && { 'queue.enable': 'true' }),
  };
  const topic = { name, partitions, replicationFactor, assignments: null, configs };
  try {
    await context.control(
      { kind: 'createTopics', topics: [topic], isValidateOnly: false },
      CREATE_MS_MAX,
    );
  } catch (error) {
    if (!(error instanceof LograftError)) throw error;
    // Without a controller the coordinator is reported as unavailable, and the client retries.
  }
}
