/**
 * Partitions whose replicas change: the wish beside the fact. The metadata log says who is to hold
 * a partition; the partition's own log says who votes in it, and its leader brings the second in
 * line with the first, one voter at a time (`src/raft/voter-change.ts`). What it has committed it
 * tells, and that is recorded here. Pure.
 *
 *     wish    move-partitions ──▶ replicas, wish number ──▶ every shard's replica
 *     fact    partition-voters ◀── controller ◀── leader facts ◀── leader's committed voters mark
 *
 * A node removes its replica only when a fact that follows the newest wish leaves it out, and the
 * wish does too: then no leader will ever want it again, not even one that has not heard of the
 * wish yet, for the fact lies in the log that it had to hold to be elected.
 */
import { isAmong, isSameVoter, type VoterId } from '../../base/group.js';
import type { Offset } from '../../base/units.js';
import type { PartitionImage, TopicImage } from './image.js';
import { type BrokerLoad, withLoad } from './load.js';
import type { NodeId } from '../../base/units.js';
import type { MovePartitionsRecord, PartitionVotersRecord } from './records.js';

/** What is known of a partition whose replicas were changed at least once. */
export type PartitionMove = {
  /** Number of the newest wish: the offset behind its record. */
  readonly wish: number;
  /** Who votes; the founders until a leader has told of a change. */
  readonly voters: readonly VoterId[];
  /** The wish that these follow. */
  readonly followed: number;
  /** Where that change lies in the partition's log, in marks; 0 for the founders. */
  readonly marks: number;
  /** Replicas when the move under way began: a cancelled one goes back to them. */
  readonly before: readonly VoterId[] | null;
};

/** Who votes in a partition, as far as the controller was told. */
export function votersOf({ replicas, move }: PartitionImage): readonly VoterId[] {
  return move === null ? replicas : move.voters;
}

/** Everybody who holds the partition or is to hold it, the wished-for ones first. */
export function holdersOf(partition: PartitionImage): readonly VoterId[] {
  const { replicas, move } = partition;
  if (move === null) return replicas;
  const leaving = move.voters.filter((id) => !isAmong(replicas, id));
  // A node that got a new disk is named once.
  return [...replicas, ...leaving.filter((id) => !replicas.some((r) => r.nodeId === id.nodeId))];
}

export function isMoving({ replicas, move }: PartitionImage): boolean {
  if (move === null) return false;
  const isSame = move.voters.length === replicas.length;
  return (
    move.followed !== move.wish || !isSame || !replicas.every((id) => isAmong(move.voters, id))
  );
}

/** Whether this directory has, or is to have, a replica that somebody counts on. */
export function isNeededAt(partition: PartitionImage, self: VoterId): boolean {
  const { replicas, move } = partition;
  if (isAmong(replicas, self)) return true;
  return move !== null && (isAmong(move.voters, self) || move.followed < move.wish);
}

/** Whether a replica that is made now may vote at once: it was there from the beginning. */
export function isFounder(partition: PartitionImage, self: VoterId): boolean {
  return (partition.move?.marks ?? 0) === 0 && isAmong(votersOf(partition), self);
}

/** The partitions of a topic after a new wish, whose record lies before `wish`. */
export function withWish(
  topic: TopicImage,
  { voters, partitions }: MovePartitionsRecord,
  wish: Offset,
): TopicImage {
  const changed = [...topic.partitions];
  for (const [partition, indexes] of partitions) {
    const before = changed[partition];
    if (before === undefined) continue;
    const replicas = indexes.map((index) => voters[index] as VoterId);
    changed[partition] = wished(before, replicas, wish);
  }
  return { ...topic, partitions: changed };
}

function wished(
  before: PartitionImage,
  replicas: readonly VoterId[],
  wish: Offset,
): PartitionImage {
  const fact = before.move ?? { voters: before.replicas, followed: 0, marks: 0, before: null };
  const origin = isMoving(before) ? fact.before : before.replicas;
  return { ...before, replicas, move: { ...fact, wish, before: origin } };
}

/** A node has a new disk: it is to hold what its old one held. Null where it held nothing. */
export function withNewDirectory(
  topic: TopicImage,
  old: VoterId,
  directoryId: string,
  wish: Offset,
): TopicImage | null {
  if (!topic.partitions.some(({ replicas }) => isAmong(replicas, old))) return null;
  const partitions = topic.partitions.map((partition) => {
    const { replicas } = partition;
    if (!isAmong(replicas, old)) return partition;
    const renamed = replicas.map((id) => (isSameVoter(id, old) ? { ...id, directoryId } : id));
    return wished(partition, renamed, wish);
  });
  return { ...topic, partitions };
}

/** True when a leader tells of a change that is not recorded yet. */
export function isNews(partition: PartitionImage | undefined, marks: number): boolean {
  return partition !== undefined && marks > (partition.move?.marks ?? 0);
}

export function withVoters(
  topic: TopicImage,
  { partition, voters, followed, marks }: PartitionVotersRecord,
): TopicImage {
  const before = topic.partitions[partition];
  if (before === undefined || !isNews(before, marks)) return topic;
  const wish = before.move?.wish ?? 0;
  const partitions = [...topic.partitions];
  const fact = { wish, voters, followed, marks, before: before.move?.before ?? null };
  const isOver = !isMoving({ ...before, move: fact });
  partitions[partition] = { ...before, move: isOver ? { ...fact, before: null } : fact };
  return { ...topic, partitions };
}

/** Loads after the wishes for a topic's partitions have changed. */
export function withMovedLoad(
  loads: ReadonlyMap<NodeId, BrokerLoad>,
  before: TopicImage,
  after: TopicImage,
): ReadonlyMap<NodeId, BrokerLoad> {
  const changed = after.partitions.filter((partition, i) => partition !== before.partitions[i]);
  const left = changed.map(({ partition }) => before.partitions[partition]?.replicas ?? []);
  const taken = changed.map(({ replicas }) => replicas);
  return withLoad(withLoad(loads, taken, 1), left, -1);
}
