/** The partitions assigned to a consumer instance, and its position in each. */
import type { PartitionKey } from '../../../../base/partition-key.js';
import type { Offset } from '../../../../base/units.js';
import { identityOf, type TopicIdentity } from '../../../../groups/offsets/topic-identity.js';
import type { HttpContext } from '../context.js';
import { partitionOf, topicNamed } from '../topics.js';
import { mustBeAllowed } from '../permissions.js';

export type TopicPartition = { readonly topic: string; readonly partition: number };
export type TopicPartitionOffset = TopicPartition & { readonly offset: Offset };

/** A partition of one specific topic, whichever topic has the name later. */
export type IdentifiedPartition = TopicPartition & { readonly identity: TopicIdentity };

export type Owned = IdentifiedPartition & {
  readonly group: PartitionKey;
  /** The next offset to deliver; null until it is known. */
  position: Offset | null;
  /**
   * Records below this offset were delivered before the latest request, so they count as processed.
   */
  processed: Offset | null;
};

/** Replaced when the assignment changes, so that a read can detect the change by identity. */
export type OwnedMap = ReadonlyMap<string, Owned>;

export function ownedKey({ topic, partition }: TopicPartition): string {
  return `${partition} ${topic}`;
}

/** Partitions in `kept` keep their positions. Nonexistent partitions are omitted. */
export function ownedOf(
  context: HttpContext,
  partitions: Iterable<TopicPartition>,
  kept: OwnedMap,
): OwnedMap {
  const owned = new Map<string, Owned>();
  for (const { topic, partition } of partitions) {
    const image = context.image().topics.get(topic);
    if (image?.partitions[partition] === undefined) continue;
    const group = { topicId: image.topicId, partition };
    const key = ownedKey({ topic, partition });
    const former = kept.get(key);
    const isSame = former?.group.topicId === image.topicId;
    const place = { topic, partition, group, identity: identityOf(image) };
    owned.set(key, isSame ? former : { ...place, position: null, processed: null });
  }
  return owned;
}

export function isSameOwned(a: OwnedMap, b: OwnedMap): boolean {
  return a.size === b.size && [...a].every(([key, owned]) => b.get(key) === owned);
}

/** Throws Problem 403 or, only if all topics are permitted, 404. */
export function checkPartitions(
  context: HttpContext,
  operation: 'READ' | 'DESCRIBE',
  partitions: readonly TopicPartition[],
): void {
  for (const { topic } of partitions) mustBeAllowed(context.access, operation, 'TOPIC', topic);
  for (const { topic, partition } of partitions) partitionOf(topicNamed(context, topic), partition);
}

type TopicEntry<T> = { name: string; identity?: TopicIdentity; partitions: T[] };

/** Groups partitions by topic, for requests to the coordinator. */
export function byTopic<T extends TopicPartition & Partial<IdentifiedPartition>>(
  partitions: Iterable<T>,
): TopicEntry<T>[] {
  const topics = new Map<string, TopicEntry<T>>();
  for (const partition of partitions) {
    const { topic: name, identity } = partition;
    const entry = topics.get(name) ?? { name, ...(identity && { identity }), partitions: [] };
    topics.set(name, entry);
    entry.partitions.push(partition);
  }
  return [...topics.values()];
}
