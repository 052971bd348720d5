/**
 * The current partition leaders, as they announce themselves. The image has only preferred leaders.
 * Merging is independent of arrival order: the higher leader epoch wins, then the higher version
 * (an epoch has one leader, R1). The main thread and each shard hold a copy.
 */
import { isPinned, pinnedNode } from '../../base/pinned-id.js';
import type { NodeId, TopicId } from '../../base/units.js';
import { LEADER_NONE } from '../../base/units.js';
import type { ClusterImage } from './image.js';
import type { LeaderEntry } from '../messages.js';

export class LeaderTable {
  readonly #topics = new Map<TopicId, Map<number, LeaderEntry>>();
  readonly #waitTimedOut = new Set<TopicId>();

  get(topicId: TopicId, partition: number): LeaderEntry | undefined {
    return this.#topics.get(topicId)?.get(partition);
  }

  /** The last announced leader, or -1. A pinned id names its node. */
  leaderOf(topicId: TopicId, partition: number): NodeId {
    const leaderId = this.get(topicId, partition)?.leaderId;
    return leaderId ?? (isPinned(topicId) ? pinnedNode(topicId) : LEADER_NONE);
  }

  /** Whether a wait for the topic's leaders timed out and no update has arrived since. */
  hasWaitTimedOut(topicId: TopicId): boolean {
    return this.#waitTimedOut.has(topicId);
  }

  noteWaitTimedOut(topicId: TopicId): void {
    this.#waitTimedOut.add(topicId);
  }

  /** Merges entries and returns those that changed something (to be passed on to the shards). */
  merge(entries: readonly LeaderEntry[]): LeaderEntry[] {
    return entries.filter((entry) => this.#mergeOne(entry));
  }

  removeTopic(topicId: TopicId): void {
    this.#topics.delete(topicId);
    this.#waitTimedOut.delete(topicId);
  }

  /** Drops the topics that have a tombstone in the image. */
  removeDeleted(image: ClusterImage): void {
    for (const topicId of this.#topics.keys()) {
      if (image.deletedTopics.has(topicId)) this.removeTopic(topicId);
    }
  }

  *entries(): Generator<LeaderEntry> {
    for (const partitions of this.#topics.values()) yield* partitions.values();
  }

  #mergeOne(entry: LeaderEntry): boolean {
    const partitions = this.#topics.get(entry.topicId) ?? new Map<number, LeaderEntry>();
    const known = partitions.get(entry.partition);
    if (known !== undefined && !isNewer(entry, known)) return false;
    partitions.set(entry.partition, entry);
    this.#waitTimedOut.delete(entry.topicId);
    this.#topics.set(entry.topicId, partitions);
    return true;
  }
}

/** The leader for Metadata responses: -1 if it is unknown, unregistered or fenced. */
export function leaderSeenByClients(
  image: ClusterImage,
  table: LeaderTable,
  topicId: TopicId,
  partition: number,
): NodeId {
  const entry = table.get(topicId, partition);
  if (entry === undefined || entry.leaderId === LEADER_NONE) return LEADER_NONE;
  const broker = image.brokers.get(entry.leaderId);
  return broker === undefined || broker.isFenced ? LEADER_NONE : entry.leaderId;
}

/**
 * The ISR for Metadata responses. As in Kafka, a fenced broker is excluded immediately, even if the
 * leader has not timed it out yet.
 */
export function inSyncSeenByClients(
  image: ClusterImage,
  table: LeaderTable,
  topicId: TopicId,
  partition: number,
): NodeId[] {
  const inSync = table.get(topicId, partition)?.inSync ?? [];
  return inSync.filter((nodeId) => image.brokers.get(nodeId)?.isFenced === false);
}

/** Whether every partition of the topic has a serving leader that clients may be sent to. */
export function hasLeaders(image: ClusterImage, table: LeaderTable, topicId: TopicId): boolean {
  const topic = image.topicsById.get(topicId);
  if (topic === undefined) return true;
  return topic.partitions.every(
    ({ partition }) => leaderSeenByClients(image, table, topicId, partition) !== LEADER_NONE,
  );
}

function isNewer(entry: LeaderEntry, known: LeaderEntry): boolean {
  if (entry.leaderEpoch !== known.leaderEpoch) return entry.leaderEpoch > known.leaderEpoch;
  return entry.version > known.version;
}
