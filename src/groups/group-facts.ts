/** Member counts and committed offsets of groups, for metrics. */
import type { GroupCoordinator } from './coordinator.js';

export type GroupFacts = {
  readonly groupId: string;
  readonly members: number;
  readonly offsets: readonly {
    readonly topic: string;
    readonly partition: number;
    readonly offset: number;
  }[];
};

export type GroupsFacts = { readonly groups: readonly GroupFacts[]; readonly leftOut: number };

/** Returns the first `groupsMax` groups and the number omitted. */
export function groupFacts(
  coordinators: Iterable<GroupCoordinator>,
  groupsMax: number,
): GroupsFacts {
  const groups: GroupFacts[] = [];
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
