/** Commits and fetches the offsets of a consumer group. */
import type { Offset } from '../../../../base/units.js';
import { isTopicDeleted } from '../../../../groups/offsets/topic-identity.js';
import {
  callCoordinator,
  committedAt,
  errorsOf,
  REJOIN_ERRORS,
} from '../../../../service/groups/call-coordinator.js';
import type { HttpContext } from '../context.js';
import { Problem } from '../problem.js';
import { groupProblem, noCoordinator } from './group-problems.js';
import type { Identity } from './membership.js';
import {
  byTopic,
  type IdentifiedPartition,
  type Owned,
  ownedKey,
  type TopicPartition,
  type TopicPartitionOffset,
} from './owned.js';

export type Committed = TopicPartitionOffset & { readonly metadata: string };

type Position = IdentifiedPartition & { readonly offset: Offset };

/** The identity for offset commits from outside the group. */
export const NO_MEMBER: Identity = { memberId: '', generationId: -1 };

/** `offset` is the next one to read, as everywhere in Kafka. Throws Problem. */
export async function commitOffsets(
  context: HttpContext,
  groupId: string,
  identity: Identity,
  offsets: readonly Position[],
): Promise<void> {
  if (offsets.length === 0) return;
  const deleted = offsets.find((one) => isTopicDeleted(context.image(), one.topic, one.identity));
  if (deleted !== undefined) {
    const text =
      `topic ${deleted.topic} was re-created after this consumer read it: ` +
      `read or seek in partition ${deleted.partition} before committing an offset for it`;
    throw new Problem(409, 'UNKNOWN_TOPIC_ID', text);
  }
  const topics = byTopic(offsets).map(({ partitions, ...topic }) => ({
    ...topic,
    partitions: partitions.map(committedAt),
  }));
  const request = { groupId, ...identity, groupInstanceId: null, retentionTimeMs: -1, topics };
  const response = await callCoordinator(context, 'commitOffsets', request);
  if (response === null) throw noCoordinator(groupId);
  const [error] = errorsOf(response);
  if (error === undefined) return;
  if (!REJOIN_ERRORS.has(error)) {
    throw groupProblem(error, `the offset commit failed: ${error}`);
  }
  const text = 'the group has rebalanced: the partitions may now belong to another consumer';
  throw new Problem(409, 'REBALANCED', `${text} (${error})`);
}

/** The committed offsets of `partitions` (null: all), keyed by {@link ownedKey}. */
export async function committedOffsets(
  context: HttpContext,
  groupId: string,
  partitions: readonly TopicPartition[] | null,
): Promise<ReadonlyMap<string, Committed>> {
  const found = new Map<string, Committed>();
  for (const { error: _, ...one } of await fetchOffsets(context, groupId, partitions, false)) {
    if (one.offset >= 0) found.set(ownedKey(one), one);
  }
  return found;
}

/** Where to resume, keyed by {@link ownedKey}; `unstable` while one is in a transaction. */
export async function stableOffsets(
  context: HttpContext,
  groupId: string,
  partitions: readonly TopicPartition[],
): Promise<ReadonlyMap<string, Offset | 'unstable'>> {
  const found = new Map<string, Offset | 'unstable'>();
  for (const one of await fetchOffsets(context, groupId, partitions, true)) {
    if (one.error !== null) found.set(ownedKey(one), 'unstable');
    else if (one.offset >= 0) found.set(ownedKey(one), one.offset);
  }
  return found;
}

async function fetchOffsets(
  context: HttpContext,
  groupId: string,
  partitions: readonly TopicPartition[] | null,
  requireStable: boolean,
) {
  if (partitions?.length === 0) return [];
  const named = partitions === null ? null : byTopic(partitions);
  const topics =
    named?.map(({ partitions: ofTopic, ...topic }) => ({
      ...topic,
      partitionIndexes: ofTopic.map(({ partition }) => partition),
    })) ?? null;
  const request = { groupId, topics, requireStable };
  const response = await callCoordinator(context, 'fetchOffsets', request);
  if (response === null) throw noCoordinator(groupId);
  const error = errorsOf(response).find((name) => name !== 'UNSTABLE_OFFSET_COMMIT');
  if (error !== undefined)
    throw groupProblem(error, `cannot fetch the offsets of group ${groupId}: ${error}`);
  return response.topics.flatMap(({ name: topic, partitions: results }) =>
    results.map(({ partitionIndex: partition, committedOffset: offset, metadata, error }) => {
      return { topic, partition, offset, metadata, error };
    }),
  );
}

/** The offsets after the delivered (`position`) or the `processed` records. */
export function positionsOf(owned: Iterable<Owned>, which: 'position' | 'processed'): Position[] {
  const offsets: Position[] = [];
  for (const { topic, partition, identity, [which]: offset } of owned) {
    if (offset !== null) offsets.push({ topic, partition, identity, offset });
  }
  return offsets;
}
