/**
 * Moves one member toward its target assignment (KIP-848). The member first revokes what it has to,
 * in its old epoch. It then enters the target's epoch, and receives each new partition once the
 * previous owner has released it. Pure.
 *
 *     stable ──▶ unrevoked ──▶ unreleased ──▶ stable      (either middle state may be skipped)
 */
import type { TopicId } from '../../base/units.js';
import {
  filter,
  isIn,
  isNotIn,
  isSameSet,
  NO_PARTITIONS,
  type PartitionSet,
  some,
} from './partition-set.js';

/** The index is the state's code in records. */
export const MEMBER_STATES = ['stable', 'unrevoked', 'unreleased'] as const;

export type CurrentAssignment = {
  readonly memberEpoch: number;
  /** Still accepted, because the response with the new epoch may have been lost. */
  readonly previousMemberEpoch: number;
  readonly state: (typeof MEMBER_STATES)[number];
  readonly assigned: PartitionSet;
  /** Owned until the member reports otherwise. Empty unless the state is `unrevoked`. */
  readonly revoking: PartitionSet;
};

export function stableAssignment(memberEpoch: number, assigned: PartitionSet): CurrentAssignment {
  return {
    memberEpoch,
    previousMemberEpoch: memberEpoch,
    state: 'stable',
    assigned,
    revoking: NO_PARTITIONS,
  };
}

/** `owned` is the member's report, if it sent one. Returns `current` itself if nothing changes. */
export function nextAssignment(
  current: CurrentAssignment,
  { target, assignmentEpoch }: { target: PartitionSet; assignmentEpoch: number },
  owned: PartitionSet | null,
  isAvailable: (topicId: TopicId, partition: number) => boolean,
): CurrentAssignment {
  const isInEpoch = current.memberEpoch === assignmentEpoch;
  if (current.state === 'stable' && isInEpoch) return current;
  const mayOwn = (set: PartitionSet): boolean =>
    owned === null ? set.size > 0 : some(set, isIn(owned));
  if (mayOwn(current.revoking)) return current;
  const revoking = filter(current.assigned, isNotIn(target));
  if (mayOwn(revoking)) {
    const assigned = filter(current.assigned, isIn(target));
    return { ...current, state: 'unrevoked', assigned, revoking };
  }
  const assigned = filter(target, isAvailable);
  const state = isSameSet(assigned, target) ? 'stable' : 'unreleased';
  if (isInEpoch && state === current.state && isSameSet(assigned, current.assigned)) return current;
  const previousMemberEpoch = isInEpoch ? current.previousMemberEpoch : current.memberEpoch;
  return { ...stableAssignment(assignmentEpoch, assigned), previousMemberEpoch, state };
}
