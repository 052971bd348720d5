/**
 * Reads the subscriptions of an image with their effective policies. A setting comes from the
 * subscription, else from the group configs of its name, else from the defaults. A result keeps its
 * identity until one of those changes.
 */
import { isHoldingTopic } from '../../base/partition-key.js';
import type { TopicId } from '../../base/units.js';
import {
  parseRetryDelays,
  SHARE_SYNONYMS,
  SUBSCRIPTION_CONFIGS,
} from '../../config/subscription-configs.js';
import { filterSettingsOf } from '../../delivery/filter/record-filter.js';
import type { DeliveryPolicy, Subscription, SubscriptionId } from '../../delivery/subscription.js';
import type { ClusterImage, TopicImage } from './image.js';
import type { StoredSubscription } from './subscription-image.js';
import { type Configs, isQueue, isQueuePaused } from './topic-config.js';

/** Without a limit, a message that always fails would never reach the dead-letter topic. */
const DEAD_LETTER_DEFAULTS: Configs = { 'delivery.limit': '5' };

const cache = new WeakMap<
  StoredSubscription['configs'],
  {
    readonly group: Configs | undefined;
    readonly isPaused: boolean;
    readonly subscription: Subscription;
  }
>();

/** Built on first use, because one request may name thousands of groups. */
const nameIndexes = new WeakMap<ClusterImage['subscriptions'], Map<string, StoredSubscription[]>>();

export function isQueueTopic(topic: TopicImage): boolean {
  return isQueue(topic.configs);
}

export function findSubscription(
  image: ClusterImage,
  topicId: TopicId,
  name: string,
): Subscription | undefined {
  const stored = image.subscriptionsByTopic.get(topicId)?.get(name);
  return stored && !isHolding(image, stored) ? withPolicy(image, stored) : undefined;
}

/** An unknown id below the image's applied offset has been deleted. */
export function subscriptionById(
  image: ClusterImage,
  id: SubscriptionId,
): Subscription | undefined {
  const stored = image.subscriptions.get(String(id));
  return stored && withPolicy(image, stored);
}

/** In the order of their creation. */
export function subscriptionsOf(image: ClusterImage, topicId: TopicId): Subscription[] {
  const all = image.subscriptionsByTopic.get(topicId)?.values() ?? [];
  return Array.from(all, (stored) => withPolicy(image, stored));
}

export function subscriptionsNamed(image: ClusterImage, name: string): Subscription[] {
  let index = nameIndexes.get(image.subscriptions);
  if (index === undefined) {
    index = new Map();
    for (const stored of image.subscriptions.values()) {
      if (isHolding(image, stored)) continue;
      if (!index.has(stored.name)) index.set(stored.name, []);
      index.get(stored.name)?.push(stored);
    }
    nameIndexes.set(image.subscriptions, index);
  }
  return (index.get(name) ?? []).map((stored) => withPolicy(image, stored));
}

/** The topics on which a share group has created its subscription. Others may have other users. */
export function shareGroupTopics(image: ClusterImage, groupId: string): string[] {
  return subscriptionsNamed(image, groupId)
    .filter(({ id }) => image.subscriptions.get(String(id))?.isShareGroup)
    .flatMap(({ topicId }) => image.topicsById.get(topicId)?.name ?? []);
}

/** The effective value of every setting. */
export function subscriptionConfigs(image: ClusterImage, stored: StoredSubscription): Configs {
  const inherited = isHolding(image, stored) ? {} : image.groupConfigs.get(stored.name);
  const explicit = { ...inherited, ...stored.configs };
  const implied = explicit['dead.letter.topic']?.trim() ? DEAD_LETTER_DEFAULTS : {};
  return Object.fromEntries(
    SUBSCRIPTION_CONFIGS.map(({ name, fixedDefault }) => {
      const synonym = SHARE_SYNONYMS[name];
      const fallback =
        (stored.isShareGroup ? synonym?.fixedDefault : implied[name]) ?? fixedDefault;
      return [name, (explicit[name] ?? explicit[synonym?.name ?? name] ?? fallback ?? '').trim()];
    }),
  );
}

/** A holding topic's subscription is the broker's own, so no client or group reaches it by name. */
function isHolding(image: ClusterImage, { topicId, name }: StoredSubscription): boolean {
  return isHoldingTopic(name) && image.topicsById.get(topicId)?.name === name;
}

function withPolicy(image: ClusterImage, stored: StoredSubscription): Subscription {
  const { id, topicId, name, startOffsets } = stored;
  const group = image.groupConfigs.get(name);
  const cached = cache.get(stored.configs);
  const isPaused = isQueuePaused(image.topicsById.get(topicId)?.configs ?? {});
  if (cached?.isPaused === isPaused && cached.group === group) return cached.subscription;
  const policy = policyOf({
    ...subscriptionConfigs(image, stored),
    ...(isPaused && { paused: 'true' }),
  });
  const subscription = {
    id,
    topicId,
    name,
    startOffsets,
    policy: {
      ...policy,
      ...exchangePolicy(image, stored),
      ...(isHolding(image, stored) && { movesDueMessages: true as const }),
    },
  };
  cache.set(stored.configs, { group, isPaused, subscription });
  return subscription;
}

/** Not a config, because only a queue's declaration authorizes the use of an exchange. */
function exchangePolicy(
  image: ClusterImage,
  { topicId, name }: StoredSubscription,
): Pick<DeliveryPolicy, 'deadLetterExchange'> {
  const queue = image.topology.queuesByTopicId.get(topicId);
  if (queue?.topic !== name) return {};
  const { deadLetterExchange: exchange, deadLetterRoutingKey: routingKey = null } = queue.settings;
  if (exchange === undefined) return {};
  return { deadLetterExchange: { vhost: queue.vhost, queue: queue.name, exchange, routingKey } };
}

function policyOf(configs: Configs): DeliveryPolicy {
  const { overflow } = configs;
  const limit = (name: string) => (Number(configs[name]) < 0 ? null : Number(configs[name]));
  return {
    leaseMs: Number(configs['lease.ms']),
    retryDelaysMs: parseRetryDelays(configs['retry.delays'] ?? ''),
    attemptsMax: limit('delivery.limit'),
    deadLetterTopic: configs['dead.letter.topic'] || null,
    priorityMax: Number(configs['priority.max']),
    ttlMs: limit('message.ttl.ms'),
    lengthMax: limit('max.length'),
    lengthBytesMax: limit('max.length.bytes'),
    overflow: overflow === 'drop-oldest' || overflow === 'dead-letter' ? overflow : 'reject',
    isKeyOrdered: configs['ordering'] === 'key',
    ...filterSettingsOf(configs),
    deduplicationWindowMs: Number(configs['deduplication.window.ms']),
    isReadCommitted: configs['isolation.level'] === 'read_committed',
    isPaused: configs['paused']?.toLowerCase() === 'true',
  };
}
