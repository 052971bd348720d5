/** The subscription records of the metadata log, and the part of the image they build. Pure. */
import { assert } from '../../base/assert.js';
import type { NodeId, Offset, TopicId } from '../../base/units.js';
import type { Subscription, SubscriptionId } from '../../delivery/subscription.js';
import { byKey, PersistentMap } from './persistent-map.js';

type Configs = Readonly<Record<string, string>>;

/** A consumer with a role has an entry of its own. */
export type ConsumerRole = {
  /** No other consumer may be attached. */
  readonly isExclusive?: boolean;
  /** Of the consumers with a rank only the first is active. The others queue by descending rank. */
  readonly rank?: number;
};

/** The consumers that one thread of one process has attached to a subscription. */
export type AttachedConsumers = ConsumerRole & {
  readonly nodeId: NodeId;
  readonly incarnation: string;
  /** Identifies the thread, or the consumer with a role. */
  readonly reporterId: string;
  readonly count: number;
};

export type StoredSubscription = Omit<Subscription, 'policy'> & {
  /** Its own settings, without inherited ones and defaults. */
  readonly configs: Configs;
  /** Selects Kafka's defaults. */
  readonly isShareGroup: boolean;
  /** Oldest first, within a rank. Missing if there are none. */
  readonly consumers?: readonly AttachedConsumers[];
};

type Named = { readonly topicId: TopicId; readonly name: string };

export type SubscriptionRecord =
  | ({ readonly kind: 'create-subscription' } & Omit<StoredSubscription, 'id' | 'consumers'>)
  /** All of its own settings after the change. */
  | ({ readonly kind: 'subscription-configs'; readonly configs: Configs } & Named)
  | ({
      readonly kind: 'subscription-consumers';
      readonly consumers: readonly AttachedConsumers[];
    } & Named)
  | ({ readonly kind: 'delete-subscription' } & Named);

export type SubscriptionImage = {
  /** By id, as text. */
  readonly subscriptions: PersistentMap<StoredSubscription>;
  /** Invariant: the same subscriptions by topic id and name, without empty entries. */
  readonly subscriptionsByTopic: PersistentMap<ReadonlyMap<string, StoredSubscription>>;
};

export const NO_SUBSCRIPTIONS = indexSubscriptions([]);

export function applySubscriptionRecord(
  image: SubscriptionImage,
  record: SubscriptionRecord,
  offset: Offset,
): SubscriptionImage {
  const { kind, topicId, name } = record;
  const byName = new Map(image.subscriptionsByTopic.get(topicId));
  const old = byName.get(name);
  const put = (stored: StoredSubscription) => ({
    subscriptions: image.subscriptions.with(String(stored.id), stored),
    subscriptionsByTopic: image.subscriptionsByTopic.with(topicId, byName.set(name, stored)),
  });
  if (kind === 'create-subscription') {
    assert(old === undefined, 'a created subscription is new', { topicId, name });
    return put(canonical(offset, record));
  }
  assert(old !== undefined, 'the record names a subscription that exists', { topicId, name });
  if (kind === 'subscription-configs') {
    return put(canonical(old.id, { ...old, configs: record.configs }));
  }
  if (kind === 'subscription-consumers') {
    // The policy is cached by the identity of the configs.
    const changed = canonical(old.id, { ...old, consumers: record.consumers });
    return put({ ...changed, configs: old.configs });
  }
  if (byName.size === 1) return withoutTopic(image, topicId);
  byName.delete(name);
  return {
    subscriptions: image.subscriptions.without(String(old.id)),
    subscriptionsByTopic: image.subscriptionsByTopic.with(topicId, byName),
  };
}

export function withoutTopic(image: SubscriptionImage, topicId: TopicId): SubscriptionImage {
  let { subscriptions } = image;
  for (const { id } of image.subscriptionsByTopic.get(topicId)?.values() ?? []) {
    subscriptions = subscriptions.without(String(id));
  }
  return { subscriptions, subscriptionsByTopic: image.subscriptionsByTopic.without(topicId) };
}

export function indexSubscriptions(all: readonly StoredSubscription[]): SubscriptionImage {
  const byTopic = new Map<TopicId, Map<string, StoredSubscription>>();
  for (const stored of all) {
    const byName = byTopic.get(stored.topicId) ?? new Map<string, StoredSubscription>();
    byTopic.set(stored.topicId, byName.set(stored.name, stored));
  }
  return {
    subscriptions: PersistentMap.from(all.map((stored) => [String(stored.id), stored])),
    subscriptionsByTopic: PersistentMap.from(byTopic),
  };
}

/** Snapshots store these objects as they are, so the order of their keys is fixed. */
function canonical(id: SubscriptionId, fields: Omit<StoredSubscription, 'id'>): StoredSubscription {
  const { topicId, name, startOffsets, isShareGroup, consumers = [] } = fields;
  const configs = Object.fromEntries(Object.entries(fields.configs).sort(byKey));
  const stored = { id, topicId, name, startOffsets, configs, isShareGroup };
  return consumers.length === 0 ? stored : { ...stored, consumers };
}
