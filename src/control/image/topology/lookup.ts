/** Finds virtual hosts, exchanges and queues. A result keeps its identity until it changes. */
import type { TopicId } from '../../../base/units.js';
import type { Subscription } from '../../../delivery/subscription.js';
import type { ClusterImage, TopicImage } from '../image.js';
import { needsOwnTopic } from '../reserved-names.js';
import { findSubscription } from '../subscriptions.js';
import { keyOf } from './topology-image.js';
import { DEFAULT_VHOST, type Exchange, type Queue } from './topology-types.js';

const undeclared = new WeakMap<TopicImage, Queue>();

export function hasVhost(image: ClusterImage, vhost: string): boolean {
  return image.topology.vhosts.has(vhost);
}

export function findExchange(
  image: ClusterImage,
  vhost: string,
  name: string,
): Exchange | undefined {
  return image.topology.exchanges.get(keyOf(vhost, name));
}

/** In the default virtual host, a topic of another protocol is a queue without a declaration. */
export function findQueue(image: ClusterImage, vhost: string, name: string): Queue | undefined {
  const declared = image.topology.queues.get(keyOf(vhost, name));
  if (declared !== undefined || vhost !== DEFAULT_VHOST) return declared;
  const topic = image.topics.get(name);
  if (!topic || topic.isInternal || queueByTopicId(image, topic.topicId)) return undefined;
  if (needsOwnTopic(image, name)) return undefined;
  if (!undeclared.has(topic)) undeclared.set(topic, asQueue(topic));
  return undeclared.get(topic);
}

/** Finds only declared queues. */
export function queueByTopicId(image: ClusterImage, topicId: TopicId): Queue | undefined {
  return image.topology.queuesByTopicId.get(topicId);
}

/** A stream has none, and an undeclared topic may have none. */
export function queueSubscription(image: ClusterImage, queue: Queue): Subscription | undefined {
  return queue.type === 'stream' ? undefined : findSubscription(image, queue.topicId, queue.topic);
}

function asQueue({ name, topicId }: TopicImage): Queue {
  return {
    vhost: DEFAULT_VHOST,
    name,
    type: 'classic',
    isDurable: true,
    isAutoDelete: false,
    arguments: {},
    policy: null,
    settings: {},
    topicId,
    topic: name,
    owner: null,
    isAdopted: true,
  };
}
