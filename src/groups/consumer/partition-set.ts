/** Immutable sets of partitions, and their forms in the two group protocols. Pure. */
import type { TopicId } from '../../base/units.js';
import type { Assignment } from '../../protocol/kafka/consumer-protocol.js';
import type { ConsumerTopics } from './consumer-environment.js';
import type { NamedTopicPartitions, TopicPartitions } from './consumer-types.js';

/** Invariant: no topic has an empty set. */
export type PartitionSet = ReadonlyMap<TopicId, ReadonlySet<number>>;
type Predicate = (topicId: TopicId, partition: number) => boolean;

export const NO_PARTITIONS: PartitionSet = new Map();

export function isIn(set: PartitionSet): Predicate {
  return (topicId, partition) => set.get(topicId)?.has(partition) === true;
}

export function isNotIn(set: PartitionSet): Predicate {
  return (topicId, partition) => set.get(topicId)?.has(partition) !== true;
}

export function* partitionsOf(...sets: PartitionSet[]): Generator<[TopicId, number]> {
  for (const set of sets) {
    for (const [topicId, partitions] of set) {
      for (const partition of partitions) yield [topicId, partition];
    }
  }
}

export function some(set: PartitionSet, predicate: Predicate): boolean {
  for (const [topicId, partition] of partitionsOf(set)) {
    if (predicate(topicId, partition)) return true;
  }
  return false;
}

export function filter(set: PartitionSet, predicate: Predicate): PartitionSet {
  return fromList(
    Array.from(set, ([topicId, all]) => ({
      topicId,
      partitions: [...all].filter((partition) => predicate(topicId, partition)),
    })),
  );
}

export function isSameSet(a: PartitionSet, b: PartitionSet): boolean {
  return a === b || !(some(a, isNotIn(b)) || some(b, isNotIn(a)));
}

/** Merges repeated topics. */
export function fromList(list: readonly TopicPartitions[]): PartitionSet {
  const set = new Map<TopicId, Set<number>>();
  for (const { topicId, partitions } of list) {
    const merged = set.get(topicId) ?? new Set();
    for (const partition of partitions) merged.add(partition);
    if (merged.size > 0) set.set(topicId, merged);
  }
  return set;
}

export function toList(set: PartitionSet): TopicPartitions[] {
  return Array.from(set, ([topicId, all]) => ({
    topicId,
    partitions: [...all].sort((a, b) => a - b),
  }));
}

/** Omits deleted topics. */
export function toNamedList(set: PartitionSet, image: ConsumerTopics): NamedTopicPartitions[] {
  return toList(set).flatMap((entry) => {
    const topic = image.topicsById.get(entry.topicId);
    return topic === undefined ? [] : [{ ...entry, topicName: topic.name }];
  });
}

/** Omits unknown topics. */
export function fromClassic(assignment: Assignment, image: ConsumerTopics): PartitionSet {
  return fromList(
    [...assignment].flatMap(([name, partitions]) => {
      const topic = image.topics.get(name);
      return topic === undefined ? [] : [{ topicId: topic.topicId, partitions }];
    }),
  );
}

export function toClassic(set: PartitionSet, image: ConsumerTopics): Assignment {
  return new Map(toNamedList(set, image).map((topic) => [topic.topicName, topic.partitions]));
}
