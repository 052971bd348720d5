/**
 * Spreads each topic over its subscribers, so that every partition has a member and every member
 * has a partition. Leases outlive assignments, so it need not be sticky. Pure.
 */
import type { ConsumerTopics } from '../consumer/consumer-environment.js';
import type { NamedTopicPartitions } from '../consumer/consumer-types.js';

/** The only name that Kafka's tools know. */
export const SHARE_ASSIGNOR = 'simple';

/** Takes and returns maps by member id. The order of the members does not matter. */
export function assignShared(
  topicNames: ReadonlyMap<string, readonly string[]>,
  topics: ConsumerTopics['topics'],
): Map<string, NamedTopicPartitions[]> {
  const assignments = new Map<string, NamedTopicPartitions[]>();
  const subscribers = new Map<string, string[]>();
  for (const memberId of [...topicNames.keys()].sort()) {
    assignments.set(memberId, []);
    for (const name of topicNames.get(memberId) ?? []) {
      if (!subscribers.has(name)) subscribers.set(name, []);
      subscribers.get(name)?.push(memberId);
    }
  }
  // Gives the remainders of different topics to different members.
  let rotation = 0;
  for (const [topicName, memberIds] of subscribers) {
    const topic = topics.get(topicName);
    if (topic === undefined) continue;
    const [count, step] = [topic.partitions.length, memberIds.length];
    for (const [i, memberId] of memberIds.entries()) {
      const partitions: number[] = [];
      for (let p = ((i + rotation) % step) % count; p < count; p += step) partitions.push(p);
      assignments.get(memberId)?.push({ topicId: topic.topicId, topicName, partitions });
    }
    rotation += count;
  }
  return assignments;
}
