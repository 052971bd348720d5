/** Chooses a group's assignor and prepares its input. Pure. */
import { createHash } from 'node:crypto';
import { assert } from '../../base/assert.js';
import type { TopicId } from '../../base/units.js';
import { ASSIGNORS } from './assignors.js';
import type { ConsumerSettings, ConsumerTopics } from './consumer-environment.js';
import type { ConsumerMetadata } from './consumer-records.js';
import type { PartitionSet } from './partition-set.js';
import type { Subscriptions } from './subscriptions.js';

type Group = {
  readonly settings: ConsumerSettings;
  readonly subscriptions: Subscriptions;
  readonly members: ReadonlyMap<string, { metadata: ConsumerMetadata; target: PartitionSet }>;
};

type PartitionCounts = ReadonlyMap<TopicId, number>;

/** The most whole bytes that fit a safe integer. */
const HASH_BYTES = 6;

/** In name order, so that every coordinator computes the same hash. */
export function subscribedPartitionCounts(group: Group, image: ConsumerTopics): PartitionCounts {
  const topics = [...group.subscriptions.all()]
    .sort()
    .flatMap((name) => image.topics.get(name) ?? []);
  return new Map(topics.map(({ topicId, partitions }) => [topicId, partitions.length]));
}

export function hashTopics({ subscriptions }: Group, counts: PartitionCounts): number {
  return hashText([...counts, ...subscriptions.restrictedMatches()].join());
}

export function hashText(text: string): number {
  return createHash('sha256').update(text).digest().readUIntBE(0, HASH_BYTES);
}

export function isTargetComplete({ members }: Group, counts: PartitionCounts): boolean {
  let missing = [...counts.values()].reduce((sum, count) => sum + count, 0);
  for (const { target } of members.values()) {
    for (const partitions of target.values()) missing -= partitions.size;
  }
  return missing === 0;
}

/** The assignor that most members request. The order in the setting breaks ties. */
export function preferredAssignor({ members, settings }: Group): string {
  const requested = Array.from(members.values(), ({ metadata }) => metadata.serverAssignor);
  const votes = (name: string): number => requested.filter((other) => other === name).length;
  return settings.assignors.reduce((best, name) => (votes(name) > votes(best) ? name : best));
}

export function computeTargets(
  group: Group,
  image: ConsumerTopics,
  counts: PartitionCounts,
): ReadonlyMap<string, PartitionSet> {
  const assign = ASSIGNORS.get(preferredAssignor(group));
  assert(assign !== undefined, 'group.consumer.assignors names an unknown assignor');
  const members = Array.from(group.members, ([memberId, { metadata, target }]) => {
    const names = group.subscriptions.of(metadata);
    const topicIds = new Set(names.flatMap((name) => image.topics.get(name)?.topicId ?? []));
    return { memberId, instanceId: metadata.instanceId, topicIds, current: target };
  });
  return assign(members, counts);
}
