/** Adds up the lag of groups and of their topics. Main thread. */
import { groupBy } from '../../base/group-by.js';
import { mapInChunks } from '../../base/map-in-chunks.js';
import type { MainService } from '../service.js';
import { describeGroup } from './describe-groups.js';
import { maybeGroupWithLag, partitionLags } from './group-lag.js';
import type { GroupSummary, LagSum, ListedGroup, PartitionLag } from './group-views.js';
import { LogBounds } from './log-bounds.js';

export function summarizeGroups(
  service: MainService,
  groups: readonly ListedGroup[],
): Promise<GroupSummary[]> {
  const bounds = new LogBounds(service);
  return mapInChunks(groups, async (listed) => {
    const group = await maybeGroupWithLag(service, listed.groupId, bounds);
    const partitions = group?.partitions ?? [];
    const topics = [...new Set(partitions.map(({ topic }) => topic))];
    return { ...listed, memberCount: group?.members.length ?? null, topics, ...sumLag(partitions) };
  });
}

export async function groupDetails(service: MainService, groupId: string) {
  const group = await describeGroup(service, groupId);
  const partitions = await partitionLags(service, group);
  const byTopic = groupBy(partitions, ({ topic }) => topic);
  const topics = [...byTopic].map(([topic, ofTopic]) => ({ topic, ...sumLag(ofTopic) }));
  return { ...group, ...sumLag(partitions), topics, partitions };
}

function sumLag(partitions: readonly PartitionLag[]): LagSum {
  const known = partitions.flatMap(({ lag }) => lag ?? []);
  return {
    lag: known.length === 0 ? null : known.reduce((sum, lag) => sum + lag),
    unavailableCount: partitions.filter(({ endOffset }) => endOffset === null).length,
  };
}
