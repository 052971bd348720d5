/**
 * The ordinary topics and queues that the broker needs for all its clients. No name that one client
 * chooses may take or disable them:
 *
 *     pubsub                    the shared log; a declared queue of this name gets another topic
 *     lograft-pubsub            the shared log where an unsuitable topic has the name `pubsub`
 *     ActiveMQ.DLQ              stays a lasting queue that every connection can use
 *     amq.delayed, ActiveMQ.ClientId.*, ActiveMQ.Temp.*       queues that adopt no client's topic
 *     rocketmq.retry.*, rocketmq.dlq.*                        are never compacted
 *
 * These and the internal topics are also exempt from the rule that `a.b` collides with `a_b`. Pure.
 */
import { MQTT_SESSIONS_TOPIC, RETAINED_TOPIC } from '../../base/partition-key.js';
import type { TopicId } from '../../base/units.js';
import { PUBSUB_TOPIC, SPARE_PUBSUB_TOPIC } from '../../delivery/filter/topic-patterns.js';
import type { ClusterImage, TopicImage } from './image.js';
import { holdsFailedMessages } from './topic-name.js';

type Configs = TopicImage['configs'];

/** Whether a topic with these configs is compacted, given the broker's defaults. */
export type IsCompacted = (configs: Configs) => boolean;

/** A body of 16 MiB, with its name and properties. */
export const SHARED_LOG_BATCH_BYTES_MAX = 18 << 20;

const OWNED_QUEUE_PREFIXES = ['ActiveMQ.ClientId.', 'ActiveMQ.Temp.'];

const byOwnConfig: IsCompacted = (configs) =>
  configs['cleanup.policy']?.includes('compact') ?? false;

/** Once the spare log exists it stays the log, so that no subscriber loses its position. */
export function sharedLogName(image: ClusterImage, isCompacted = byOwnConfig): string {
  const spare = image.topics.get(SPARE_PUBSUB_TOPIC);
  if (spare && !sharedLogProblem(spare.partitions.length, spare.configs, byOwnConfig))
    return spare.name;
  const topic = image.topics.get(PUBSUB_TOPIC);
  const isTaken = topic && sharedLogProblem(topic.partitions.length, topic.configs, isCompacted);
  return isTaken ? SPARE_PUBSUB_TOPIC : PUBSUB_TOPIC;
}

/** Why such a topic cannot be the shared log, or null. */
export function sharedLogProblem(
  partitions: number,
  configs: Configs,
  isCompacted: IsCompacted,
): string | null {
  if (partitions !== 1) return `has ${partitions} partitions instead of one`;
  if (configs['queue.enable']?.trim().toLowerCase() === 'true') return 'is a queue';
  return isCompacted(configs) ? 'is compacted' : null;
}

/** Whether a queue of this name must get a topic of its own, even if one of the name exists. */
export function needsOwnTopic(image: ClusterImage, name: string): boolean {
  if (name !== PUBSUB_TOPIC && name !== SPARE_PUBSUB_TOPIC) {
    return image.topics.has(name) && (name === 'amq.delayed' || isOwnedQueueName(name));
  }
  // A queue that an earlier release has put on the log keeps its messages.
  const topicId = image.topics.get(name)?.topicId ?? '';
  if (image.subscriptionsByTopic.get(topicId)?.has(name)) return false;
  return name === SPARE_PUBSUB_TOPIC || sharedLogName(image) === name;
}

/** The queues that stand for a JMS client id or a temporary destination. */
export function isOwnedQueueName(name: string): boolean {
  return OWNED_QUEUE_PREFIXES.some((prefix) => name.startsWith(prefix));
}

/**
 * Why a topic may not be created with this layout or changed to it, as the end of a sentence that
 * starts with its name. Null if it may.
 */
export function reservedTopicProblem(
  image: ClusterImage,
  { name, partitions, configs }: { name: string; partitions: number; configs: Configs },
  isCompacted: IsCompacted,
): string | null {
  const existing = image.topics.get(name);
  if (holdsFailedMessages(name) && isCompacted(configs)) {
    const wasCompacted = existing !== undefined && isCompacted(existing.configs);
    return wasCompacted ? null : 'holds failed messages, which compaction would delete';
  }
  const isLog = name === sharedLogName(image, isCompacted);
  if (name === SPARE_PUBSUB_TOPIC && !isLog) return 'is reserved for publish-subscribe';
  // A topic that only happens to be called pubsub is its owner's until it is used as the log.
  if (!isLog || (name === PUBSUB_TOPIC && !isUsedAsLog(image, existing))) return null;
  const problem = sharedLogProblem(partitions, configs, isCompacted);
  return problem && `is the log of MQTT, STOMP and JMS topics, and cannot be one that ${problem}`;
}

export function isSharedLogInUse(image: ClusterImage, topicId: TopicId): boolean {
  const topic = image.topics.get(sharedLogName(image));
  return topic?.topicId === topicId && isUsedAsLog(image, topic);
}

function isUsedAsLog(image: ClusterImage, topic: TopicImage | undefined): boolean {
  if (topic === undefined) return false;
  const isBrokers = topic.configs['max.message.bytes'] === String(SHARED_LOG_BATCH_BYTES_MAX);
  if (isBrokers || image.topics.has(MQTT_SESSIONS_TOPIC) || image.topics.has(RETAINED_TOPIC)) {
    return true;
  }
  // Durable subscribers and the queues of virtual topics.
  const subscriptions = image.subscriptionsByTopic.get(topic.topicId)?.values() ?? [];
  return [...subscriptions].some(({ configs }) => configs['filter.keys'] !== undefined);
}
