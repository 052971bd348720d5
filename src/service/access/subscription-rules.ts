/**
 * The permissions that subscriptions need: on the topic, and on the group of the subscription's
 * name. A queue's default subscription belongs to its topic, and needs no group.
 */
import { INHERITED_CONFIGS, SHARE_SYNONYMS } from '../../config/subscription-configs.js';
import type { ClusterImage, TopicImage } from '../../control/image/image.js';
import { isQueueTopic, subscriptionsNamed } from '../../control/image/subscriptions.js';
import {
  type AlterDynamicConfigsOp,
  type ConfigChange,
  changesOf,
  deadLetterTopicIn,
  type SubscriptionOp,
} from '../../control/operations.js';
import { type AclOperation, CLUSTER_RESOURCE } from '../../security/acl/acl-binding.js';
import type { SubscriptionRef } from '../queues/queue-types.js';
import type { Access } from './access.js';

export type Permission = readonly [AclOperation, 'TOPIC' | 'GROUP' | 'CLUSTER', string];

/** These can make the topic refuse its publishers. */
const LENGTH_LIMITS = ['max.length', 'max.length.bytes', 'overflow'];

const INHERITED = new Set(
  [...INHERITED_CONFIGS, ...Object.values(SHARE_SYNONYMS)].map(({ name }) => name),
);

/** A missing topic counts as a queue, so that the queue's users are told that it is missing. */
function isDefaultSubscription(topic: TopicImage | undefined, ref: SubscriptionRef): boolean {
  return ref.name === ref.topic && (topic === undefined || isQueueTopic(topic));
}

export function subscriptionPermissions(
  operation: 'DESCRIBE' | 'READ' | 'ALTER_CONFIGS' | 'DELETE',
  topic: TopicImage | undefined,
  ref: SubscriptionRef,
): Permission[] {
  if (isDefaultSubscription(topic, ref)) return [[operation, 'TOPIC', ref.topic]];
  // As in Kafka, deleting a group needs no permission on its topics.
  if (operation === 'DELETE') return [[operation, 'GROUP', ref.name]];
  return [
    [operation === 'DESCRIBE' ? operation : 'READ', 'TOPIC', ref.topic],
    [operation, 'GROUP', ref.name],
  ];
}

/** Throws like {@link Access.require}. */
export function requireSubscription(
  access: Access,
  operation: 'DESCRIBE' | 'READ',
  topic: TopicImage | undefined,
  ref: SubscriptionRef,
): void {
  for (const needed of subscriptionPermissions(operation, topic, ref)) access.require(...needed);
}

export function operationPermissions(image: ClusterImage, op: SubscriptionOp): Permission[] {
  const topic = image.topics.get(op.topic);
  if (op.kind === 'deleteSubscription') return subscriptionPermissions('DELETE', topic, op);
  if (op.kind === 'countConsumers') return subscriptionPermissions('READ', topic, op);
  const isAlter = op.kind === 'alterSubscription';
  const changes = isAlter ? op.changes : changesOf(op.configs);
  const needed = deadLetterPermissions(image, changes, [op.topic]);
  if (!isAlter && op.newTopic !== null) return [['CREATE', 'TOPIC', op.topic], ...needed];
  const hasLimit = changes.some(({ name }) => LENGTH_LIMITS.includes(name));
  if (hasLimit || (isAlter && op.topicChanges.length > 0)) {
    needed.push(['ALTER_CONFIGS', 'TOPIC', op.topic]);
  }
  return [...subscriptionPermissions(isAlter ? 'ALTER_CONFIGS' : 'READ', topic, op), ...needed];
}

/**
 * Group configs also reach subscriptions that do not exist yet: the default one of a queue with the
 * group's name, and those on any other topic. Kafka's own configs keep Kafka's rule until then.
 */
export function groupConfigPermissions(
  image: ClusterImage,
  { name, changes, isReplacement }: AlterDynamicConfigsOp['resources'][number],
): Permission[] {
  const needed: Permission[] = [['ALTER_CONFIGS', 'GROUP', name]];
  if (!isReplacement && !changes.some((change) => INHERITED.has(change.name))) return needed;
  const topics = subscriptionsNamed(image, name).flatMap(
    ({ topicId }) => image.topicsById.get(topicId) ?? [],
  );
  const isExtension = changes.some((change) =>
    INHERITED_CONFIGS.some((info) => info.name === change.name),
  );
  if (
    isExtension ||
    topics.some((topic) => isDefaultSubscription(topic, { topic: topic.name, name }))
  ) {
    needed.push(['ALTER_CONFIGS', 'TOPIC', name]);
  }
  const sources = topics.map((topic) => topic.name);
  if (isExtension) for (const source of sources) needed.push(['READ', 'TOPIC', source]);
  // The future sources are unknown. A principal that manages ACLs could read any of them.
  if (deadLetterTopicIn(changes) !== null) needed.push(['ALTER', 'CLUSTER', CLUSTER_RESOURCE]);
  return [...needed, ...deadLetterPermissions(image, changes, [])];
}

/** The broker will copy messages on the requester's behalf. */
function deadLetterPermissions(
  image: ClusterImage,
  changes: readonly ConfigChange[],
  sources: readonly string[],
): Permission[] {
  const target = deadLetterTopicIn(changes);
  if (target === null) return [];
  const needed: Permission[] = [['WRITE', 'TOPIC', target]];
  if (!image.topics.has(target)) needed.push(['CREATE', 'TOPIC', target]);
  return [...needed, ...sources.map((source): Permission => ['READ', 'TOPIC', source])];
}
