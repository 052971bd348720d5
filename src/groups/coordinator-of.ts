/** Which partition of __consumer_offsets, and so which broker, coordinates a group. Pure. */
import { type PartitionKey, OFFSETS_TOPIC } from '../base/partition-key.js';
import type { TopicId } from '../base/units.js';
import { partitionFor } from '../coordinator/partition-for.js';

/** The part of the cluster image that the lookup needs. */
type Topics = {
  get(
    name: string,
  ): { readonly topicId: TopicId; readonly partitions: readonly unknown[] } | undefined;
};

/** Null until the offsets topic exists. */
export function coordinatorOf(topics: Topics, groupId: string): PartitionKey | null {
  const topic = topics.get(OFFSETS_TOPIC);
  if (topic === undefined) return null;
  return { topicId: topic.topicId, partition: partitionFor(groupId, topic.partitions.length) };
}
