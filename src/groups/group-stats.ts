/** Member counts and committed offsets of groups, for metrics. */
import type { GroupCoordinator } from './coordinator.js';

export type GroupStats = {
  readonly groupId: string;
  readonly members: number;
  readonly offsets: readonly {
    readonly topic: string;
    readonly partition: number;
    readonly offset: number;
  }[];
};

export type GroupStatsList = { readonly groups: readonly GroupStats[]; readonly leftOut: number };

/** Returns the first `groupsMax` groups and the number omitted. */
export function groupStats(
  coordinators: Iterable<GroupCoordinator>,
  groupsMax: number,
): GroupStatsList {
  const groups: GroupStats[] = [];
  let leftOut = 0;
  for (const { active } of coordinators) {
    for (const [groupId, group] of active?.groups ?? []) {
      if (groups.length >= groupsMax) {
        leftOut++;
        continue;
      }
      const committed = [...(active?.ledger.offsets.committedOf(groupId) ?? [])];
      const offsets = committed.flatMap(([topic, partitions]) =>
        partitions.map(([partition, { offset }]) => ({ topic, partition, offset })),
      );
      groups.push({ groupId, members: group.memberCount, offsets });
    }
  }
  return { groups, leftOut };
}
