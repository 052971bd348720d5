/** The offsets and lag of groups, from their coordinators and partition leaders. Main thread. */
import { LograftError } from '../../base/errors.js';
import { mapInChunks } from '../../base/map-in-chunks.js';
import type { Offset } from '../../base/units.js';
import { subscriptionsNamed } from '../../control/image/subscriptions.js';
import { unsettledCount } from '../../delivery/sum-stats.js';
import type { GroupSession } from './group-session.js';
import { callCoordinator, errorsOf } from './call-coordinator.js';
import { listGroups, maybeDescribeGroup } from './describe-groups.js';
import { noCoordinator, refusalOf } from './group-refusal.js';
import type { GroupDescription, GroupWithLag, PartitionLag } from './group-views.js';
import { LogBounds } from './log-bounds.js';

/** A partition's entry before its end is known. Only a share group knows its lag by then. */
type Position = Omit<PartitionLag, 'endOffset'>;

/** Every group that the session may describe. Omits those that cannot be described now. */
export async function listGroupsWithLag(
  service: GroupSession,
  bounds = new LogBounds(service),
): Promise<GroupWithLag[]> {
  const groups = await mapInChunks(await listGroups(service), ({ groupId }) =>
    maybeGroupWithLag(service, groupId, bounds),
  );
  return groups.filter((group) => group !== null);
}

/** Null if the group is missing or unavailable, which must not fail a whole listing. */
export async function maybeGroupWithLag(
  service: GroupSession,
  groupId: string,
  bounds: LogBounds,
): Promise<GroupWithLag | null> {
  try {
    const group = await maybeDescribeGroup(service, groupId);
    return group && { ...group, partitions: await partitionLags(service, group, bounds) };
  } catch (error) {
    if (error instanceof LograftError) return null;
    throw error;
  }
}

/** The partitions that the group has an offset for or is assigned, by topic and partition. */
export async function partitionLags(
  service: GroupSession,
  group: GroupDescription,
  bounds = new LogBounds(service),
): Promise<PartitionLag[]> {
  // Positions are read before ends, so that none is beyond its end.
  return mapInChunks(await positionsOf(service, group), async (position) => {
    const { topic, partition, committedOffset } = position;
    const endOffset = await bounds.end(topic, partition);
    const isKnown = endOffset !== null && committedOffset !== null;
    const lag = position.lag ?? (isKnown ? Math.max(0, endOffset - committedOffset) : null);
    return { ...position, endOffset, lag };
  });
}

export async function positionsOf(
  service: GroupSession,
  group: GroupDescription,
): Promise<Position[]> {
  const read = group.type === 'share' ? sharePositions : consumerPositions;
  const positions = await read(service, group);
  const { topics } = service.image();
  return positions
    .filter(({ topic, partition }) => topics.get(topic)?.partitions[partition] !== undefined)
    .sort((a, b) => (a.topic === b.topic ? a.partition - b.partition : a.topic < b.topic ? -1 : 1));
}

/** The topics of the subscriptions that have the group's name, and that the session may see. */
function shareTopics(service: GroupSession, groupId: string): string[] {
  const image = service.image();
  return subscriptionsNamed(image, groupId)
    .flatMap(({ topicId }) => image.topicsById.get(topicId)?.name ?? [])
    .filter((topic) => service.access.allows('DESCRIBE', 'TOPIC', topic));
}

async function consumerPositions(service: GroupSession, { groupId, members }: GroupDescription) {
  const response = await callCoordinator(service, 'fetchOffsets', { groupId, topics: null });
  if (response === null) throw noCoordinator(groupId);
  const [error] = errorsOf(response);
  if (error !== undefined) throw refusalOf(error, 'fetch the offsets of', groupId);
  const positions = new Map<string, Position>();
  const add = (topic: string, partition: number, offset: Offset | null, member: string | null) => {
    const key = `${partition} ${topic}`;
    const committedOffset = offset ?? positions.get(key)?.committedOffset ?? null;
    positions.set(key, { topic, partition, committedOffset, lag: null, memberId: member });
  };
  for (const { name, partitions } of response.topics) {
    for (const { partitionIndex, committedOffset } of partitions) {
      if (committedOffset >= 0) add(name, partitionIndex, committedOffset, null);
    }
  }
  for (const { memberId, assignment } of members) {
    for (const { topic, partitions } of assignment) {
      for (const partition of partitions) add(topic, partition, null, memberId);
    }
  }
  return [...positions.values()];
}

async function sharePositions(service: GroupSession, { groupId }: GroupDescription) {
  const byTopic = await mapInChunks(shareTopics(service, groupId), async (topic) => {
    const { partitions } = await service.queues.describe({ topic, name: groupId });
    return partitions.map((stats, partition): Position => {
      const lag = stats && unsettledCount(stats);
      return { topic, partition, committedOffset: stats?.floor ?? null, lag, memberId: null };
    });
  });
  return byTopic.flat();
}
