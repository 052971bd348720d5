/** Finds and creates the topics and partitions that RocketMQ's requests name. */
import { LograftError } from '../../base/errors.js';
import { isInternalTopic, type PartitionKey } from '../../base/partition-key.js';
import { printable } from '../../base/printable.js';
import type { TopicImage } from '../../control/image/image.js';
import { partitionNumber } from '../../control/image/partition-numbers.js';
import { isBrokerTopic } from '../../control/image/topic-name.js';
import { RETRY_PREFIX, topicNameOf } from '../../service/access/rocketmq-names.js';
import { throwIfRefused } from '../../service/queues/queue-error.js';
import type { ShardService } from '../../service/service.js';
import { RemotingError } from './codec/codes.js';
import { invalid } from './codec/fields.js';

export const CONTROL_TIMEOUT_MS = 5_000;
const NAME_CHARS_SHOWN = 260;
/** RocketMQ's limit is a body of 4 MiB, without properties. */
const TOPIC_CONFIGS = { 'max.message.bytes': String(5 << 20) };
/** A retry or dead-letter topic is refused if it inherits compaction from the broker. */
const GROUP_TOPIC_CONFIGS = { ...TOPIC_CONFIGS, 'cleanup.policy': 'delete' };

/** A partition, with the name that the client gave its topic. */
export type Queue = PartitionKey & {
  readonly name: string;
  readonly topic: string;
  readonly partitionNumber: number;
};

/** Throws RemotingError. */
export function mustTopicName(name: string): string {
  const topic = topicNameOf(name);
  if (topic !== null && !isInternalTopic(topic)) return topic;
  const reason = 'is reserved, or has characters other than letters, digits and %|-_';
  throw new RemotingError('TOPIC_NOT_EXIST', `the topic name ${quoted(name)} ${reason}`);
}

/** Throws AccessDenied, or TIMED_OUT on a node that cannot tell yet. */
export function findTopic(service: ShardService, name: string): TopicImage | undefined {
  const topicName = mustTopicName(name);
  service.access.require('DESCRIBE', 'TOPIC', topicName);
  const topic = service.image().topics.get(topicName);
  if (topic !== undefined) return topic.isInternal ? undefined : topic;
  if (service.isCurrent()) return undefined;
  throw new LograftError('TIMED_OUT', 'this node is still loading the metadata');
}

/** A retry topic has a route before it exists, so its first use creates it. */
export async function openTopic(service: ShardService, name: string): Promise<TopicImage> {
  const topic = findTopic(service, name);
  if (topic !== undefined) return topic;
  if (name.startsWith(RETRY_PREFIX)) return createTopic(service, name, 1);
  throw noTopic(name);
}

/** An existing topic is returned as it is. */
export async function createTopic(
  service: ShardService,
  name: string,
  partitions: number,
): Promise<TopicImage> {
  const topicName = mustTopicName(name);
  const layout = { partitions, replicationFactor: -1, assignments: null };
  const configs = isBrokerTopic(topicName) ? GROUP_TOPIC_CONFIGS : TOPIC_CONFIGS;
  const topics = [{ name: topicName, ...layout, configs }];
  const operation = { kind: 'createTopics', topics, isValidateOnly: false } as const;
  const { value: outcomes } = await service.control(operation, CONTROL_TIMEOUT_MS);
  for (const outcome of outcomes) {
    if (outcome.error !== 'TOPIC_ALREADY_EXISTS') throwIfRefused(outcome);
  }
  // The topic exists now, however long that took. This shard's metadata may lag behind.
  const deadlineMs = service.clock.monotonicMs() + CONTROL_TIMEOUT_MS;
  while (service.clock.monotonicMs() < deadlineMs) {
    const topic = findTopic(service, name);
    if (topic !== undefined) return topic;
    await new Promise<void>((resolve) => service.afterMetadataChange(100, resolve));
  }
  throw new LograftError('TIMED_OUT', `the topic ${quoted(name)} is not available yet`);
}

export function queueOf(
  service: ShardService,
  name: string,
  topic: TopicImage,
  partition: number,
): Queue | Promise<Queue> {
  const { topicId, partitions } = topic;
  if (partitions[partition] === undefined) {
    throw invalid(`the topic ${quoted(name)} has ${partitions.length} queues, and no ${partition}`);
  }
  const number = partitionNumber(service.image(), topicId, partition);
  if (number !== undefined) {
    return { topicId, partition, name, topic: topic.name, partitionNumber: number };
  }
  return service
    .ensurePartitionNumbers(topicId)
    .then(() => queueOf(service, name, topic, partition));
}

export function noTopic(name: string): RemotingError {
  return new RemotingError('TOPIC_NOT_EXIST', `there is no topic ${quoted(name)}`);
}

export function quoted(name: string): string {
  return `'${printable(name.slice(0, NAME_CHARS_SHOWN))}'`;
}
