/**
 * Reassignment state. The metadata log holds a partition's target assignment, and the partition's
 * own log holds its voters. The leader moves the voters towards the target one at a time and
 * announces each committed change, which the controller records. Pure.
 *
 *     target   move-partitions ──▶ replicas, target version ──▶ each replica
 *     voters   partition-voters ◀── controller ◀── announcement ◀── committed control entry
 *
 * A node deletes its replica only if both the latest target and a voter set committed for that
 * target exclude it. No later leader can need it then, even one with stale metadata, because every
 * electable replica has that voter change in its log.
 */
import { isAmong, isSameVoter, type VoterId } from '../../base/partition-key.js';
import type { Offset } from '../../base/units.js';
import { type BrokerLoad, withLoad } from './load.js';
import type { NodeId } from '../../base/units.js';
import type { MovePartitionsRecord, PartitionVotersRecord } from './records.js';

/** State of a partition that has been reassigned at least once. */
export type PartitionMove = {
  /** Version of the latest target assignment: the offset after its metadata record. */
  readonly wish: number;
  /** The last reported voters, initially those that the partition was created with. */
  readonly voters: readonly VoterId[];
  /** Version of the target for which `voters` was committed. */
  readonly followed: number;
  /** Control entries in the partition's log up to that voter change; 0 for the initial voters. */
  readonly marks: number;
  /** The replicas before the ongoing reassignment. Cancelling it restores them. */
  readonly before: readonly VoterId[] | null;
};

export type PartitionAssignment = {
  readonly partition: number;
  /**
   * The target assignment, preferred leader first. Invariant: not empty, and no node appears twice.
   */
  readonly replicas: readonly VoterId[];
  /** Null if the partition was never reassigned. */
  readonly move: PartitionMove | null;
};

type AssignedTopic = { readonly partitions: readonly PartitionAssignment[] };

/** The partition's voters as last reported to the controller. */
export function votersOf({ replicas, move }: PartitionAssignment): readonly VoterId[] {
  return move === null ? replicas : move.voters;
}

/** The target replicas, followed by the voters that are being removed. */
export function holdersOf(partition: PartitionAssignment): readonly VoterId[] {
  const { replicas, move } = partition;
  if (move === null) return replicas;
  const leaving = move.voters.filter((id) => !isAmong(replicas, id));
  // A node with a replaced disk is listed once.
  return [...replicas, ...leaving.filter((id) => !replicas.some((r) => r.nodeId === id.nodeId))];
}

export function isMoving({ replicas, move }: PartitionAssignment): boolean {
  if (move === null) return false;
  const isSame = move.voters.length === replicas.length;
  return (
    move.followed !== move.wish || !isSame || !replicas.every((id) => isAmong(move.voters, id))
  );
}

/** Whether this directory's replica is, or may still become, a voter. */
export function isNeededAt(partition: PartitionAssignment, self: VoterId): boolean {
  const { replicas, move } = partition;
  if (isAmong(replicas, self)) return true;
  return move !== null && (isAmong(move.voters, self) || move.followed < move.wish);
}

/** Whether a newly created replica is an initial voter, and so may vote immediately. */
export function isInitialVoter(partition: PartitionAssignment, self: VoterId): boolean {
  return (partition.move?.marks ?? 0) === 0 && isAmong(votersOf(partition), self);
}

/** Applies new target assignments with the given version. */
export function withTargetAssignment<T extends AssignedTopic>(
  topic: T,
  { voters, partitions }: MovePartitionsRecord,
  wish: Offset,
): T {
  const changed = [...topic.partitions];
  for (const [partition, indexes] of partitions) {
    const before = changed[partition];
    if (before === undefined) continue;
    const replicas = indexes.map((index) => voters[index] as VoterId);
    changed[partition] = retarget(before, replicas, wish);
  }
  return { ...topic, partitions: changed };
}

function retarget(
  before: PartitionAssignment,
  replicas: readonly VoterId[],
  wish: Offset,
): PartitionAssignment {
  const state = before.move ?? { voters: before.replicas, followed: 0, marks: 0, before: null };
  const origin = isMoving(before) ? state.before : before.replicas;
  return { ...before, replicas, move: { ...state, wish, before: origin } };
}

/** Reassigns the replicas of a node's old directory to its new one. Null if it had none. */
export function withNewDirectory<T extends AssignedTopic>(
  topic: T,
  old: VoterId,
  directoryId: string,
  wish: Offset,
): T | null {
  if (!topic.partitions.some(({ replicas }) => isAmong(replicas, old))) return null;
  const partitions = topic.partitions.map((partition) => {
    const { replicas } = partition;
    if (!isAmong(replicas, old)) return partition;
    const renamed = replicas.map((id) => (isSameVoter(id, old) ? { ...id, directoryId } : id));
    return retarget(partition, renamed, wish);
  });
  return { ...topic, partitions };
}

/** Whether a reported voter change is later than the recorded one. */
export function isNewVoterChange(
  partition: PartitionAssignment | undefined,
  marks: number,
): boolean {
  return partition !== undefined && marks > (partition.move?.marks ?? 0);
}

export function withVoters<T extends AssignedTopic>(
  topic: T,
  { partition, voters, followed, marks }: PartitionVotersRecord,
): T {
  const before = topic.partitions[partition];
  if (before === undefined || !isNewVoterChange(before, marks)) return topic;
  const wish = before.move?.wish ?? 0;
  const partitions = [...topic.partitions];
  const state = { wish, voters, followed, marks, before: before.move?.before ?? null };
  const isOver = !isMoving({ ...before, move: state });
  partitions[partition] = { ...before, move: isOver ? { ...state, before: null } : state };
  return { ...topic, partitions };
}

/** Broker loads after a change of the topic's target assignments. */
export function withMovedLoad(
  loads: ReadonlyMap<NodeId, BrokerLoad>,
  before: AssignedTopic,
  after: AssignedTopic,
): ReadonlyMap<NodeId, BrokerLoad> {
  const changed = after.partitions.filter((partition, i) => partition !== before.partitions[i]);
  const left = changed.map(({ partition }) => before.partitions[partition]?.replicas ?? []);
  const taken = changed.map(({ replicas }) => replicas);
  return withLoad(withLoad(loads, taken, 1), left, -1);
}
