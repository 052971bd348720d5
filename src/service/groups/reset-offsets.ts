/**
 * Resets a group's offsets in one topic, in two steps: a preview resolves the position to offsets,
 * and the reset stores exactly those, or nothing if the preview no longer holds. Main thread.
 */
import { LograftError } from '../../base/errors.js';
import { mapInChunks } from '../../base/map-in-chunks.js';
import type { TopicImage } from '../../control/image/image.js';
import { identityOf } from '../../groups/offsets/topic-identity.js';
import type { Positions, SeekRequest } from '../queues/seek-plan.js';
import { checkPartition, userTopic } from '../queues/topic-lookup.js';
import type { MainService } from '../service.js';
import { callCoordinator, committedAt, errorsOf, REJOIN_ERRORS } from './call-coordinator.js';
import { maybeDescribeGroup } from './describe-groups.js';
import { positionsOf } from './group-lag.js';
import { GroupRefusal, groupNotEmpty, noCoordinator, refusalOf } from './group-refusal.js';
import type { OffsetChange, ResetPlan } from './group-views.js';
import { LogBounds } from './log-bounds.js';

export type Reset = {
  readonly topic: string;
  readonly topicId: string;
  readonly partitions: readonly OffsetChange[];
};

export async function previewReset(
  service: MainService,
  groupId: string,
  topic: string,
  request: SeekRequest,
): Promise<ResetPlan> {
  const { isShareGroup, positions } = await inspectEmptyGroup(service, groupId, topic);
  if (isShareGroup) return service.queues.previewSeek({ topic, name: groupId }, request);
  return service.queues.planSeek(topic, request, positions);
}

/** Creates a missing group. Repeating a reset succeeds. */
export async function resetOffsets(service: MainService, groupId: string, reset: Reset) {
  const { isShareGroup, positions } = await inspectEmptyGroup(service, groupId, reset.topic);
  const topic = userTopic(service, reset.topic);
  if (topic.topicId !== reset.topicId) throw stale(`topic ${topic.name} was created again`);
  for (const { partition, previousOffset, offset } of reset.partitions) {
    checkPartition(topic, partition);
    const current = positions.get(partition) ?? null;
    if (current === previousOffset || current === offset) continue;
    throw stale(`the offset of partition ${partition} is now ${current ?? 'unset'}`);
  }
  await checkRanges(service, reset);
  if (!isShareGroup) return commit(service, groupId, topic, reset.partitions);
  await service.queues.seek({ topic: topic.name, name: groupId }, { offsets: reset.partitions });
}

async function inspectEmptyGroup(service: MainService, groupId: string, topic: string) {
  service.access.require('READ', 'GROUP', groupId);
  service.access.require('READ', 'TOPIC', topic);
  const group = await maybeDescribeGroup(service, groupId);
  if (group !== null && group.members.length > 0) throw groupNotEmpty(groupId);
  const positions: Positions = new Map(
    (group === null ? [] : await positionsOf(service, group))
      .filter((position) => position.topic === topic)
      .map(({ partition, committedOffset }) => [partition, committedOffset]),
  );
  return { isShareGroup: group?.type === 'share', positions };
}

async function checkRanges(service: MainService, { topic, partitions }: Reset): Promise<void> {
  const bounds = new LogBounds(service);
  await mapInChunks(partitions, async ({ partition, offset }) => {
    const start = await bounds.start(topic, partition);
    const end = await bounds.end(topic, partition);
    if (start === null || end === null) {
      throw new LograftError('TIMED_OUT', `partition ${partition} is unavailable`);
    }
    if (offset >= start && offset <= end) return;
    throw stale(`partition ${partition} spans ${start} to ${end}, which excludes ${offset}`);
  });
}

async function commit(
  service: MainService,
  groupId: string,
  topic: TopicImage,
  changes: readonly OffsetChange[],
): Promise<void> {
  const response = await callCoordinator(service, 'commitOffsets', {
    groupId,
    memberId: '',
    generationId: -1,
    groupInstanceId: null,
    retentionTimeMs: -1,
    topics: [
      { name: topic.name, identity: identityOf(topic), partitions: changes.map(committedAt) },
    ],
  });
  if (response === null) throw noCoordinator(groupId);
  const [error] = errorsOf(response);
  if (error === undefined) return;
  // A member has joined since the check.
  throw REJOIN_ERRORS.has(error) ? groupNotEmpty(groupId) : refusalOf(error, 'reset', groupId);
}

function stale(cause: string): GroupRefusal {
  return new GroupRefusal('STALE_PREVIEW', `${cause}, so nothing was changed: preview again`);
}
