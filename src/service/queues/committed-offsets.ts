/** Collects the committed offsets in one topic of all groups that a session may describe. */
import { LograftError } from '../../base/errors.js';
import { mapInChunks } from '../../base/map-in-chunks.js';
import type { Offset } from '../../base/units.js';
import type { TopicImage } from '../../control/image/image.js';
import type { MainSession } from './session-ports.js';

export type CommittedOffset = {
  readonly groupId: string;
  readonly partition: number;
  readonly committedOffset: Offset;
};

const TIMEOUT_MS = 5_000;

export async function committedOffsets(
  service: MainSession,
  topic: TopicImage,
): Promise<CommittedOffset[]> {
  const unavailable = () => new LograftError('TIMED_OUT', 'a group coordinator is unavailable');
  const groups = await service.listGroups();
  if (groups === null) throw unavailable();
  const groupIds = groups
    .map(({ groupId }) => groupId)
    .filter((groupId) => service.access.allows('DESCRIBE', 'GROUP', groupId));
  const topics = [{ name: topic.name, partitionIndexes: [...topic.partitions.keys()] }];
  const byGroup = await mapInChunks(groupIds.sort(), async (groupId) => {
    const response = await service.callGroup(
      'fetchOffsets',
      groupId,
      { groupId, topics },
      TIMEOUT_MS,
    );
    // A share group has no offsets.
    if (response?.error !== null && response?.error !== 'GROUP_ID_NOT_FOUND') throw unavailable();
    return (response.topics[0]?.partitions ?? [])
      .filter(({ committedOffset }) => committedOffset >= 0)
      .map(({ partitionIndex: partition, committedOffset }) => ({
        groupId,
        partition,
        committedOffset,
      }));
  });
  return byGroup.flat();
}
