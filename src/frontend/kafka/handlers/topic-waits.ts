/** Bounded waits for metadata and leaders. After a timeout, the client gets the current state. */
import type { PartitionKey } from '../../../base/partition-key.js';
import { LEADER_NONE, type LeaderEpoch, type TopicId } from '../../../base/units.js';
import { hasLeaders, leaderSeenByClients } from '../../../control/image/leader-table.js';
import type { TopicImage } from '../../../control/image/image.js';
import type { ShardService } from '../../../service/service.js';

const LEADERS_WAIT_MS = 500;
/** How long to wait for the metadata of a starting broker. */
const START_WAIT_MS = 5_000;

/** Identified by id if the name is null. */
export type NamedTopic = { readonly name: string | null; readonly topicId: TopicId };

/** Waits until a starting broker has caught up with the cluster metadata. */
export function whenCurrent(context: ShardService, then: () => void): void {
  waitUntil(context, START_WAIT_MS, () => context.isCurrent(), then);
}

/** Checks `isDone` now and on every cluster update. Calls `then` after `msMax` at the latest. */
function waitUntil(
  context: ShardService,
  msMax: number,
  isDone: () => boolean,
  then: () => void,
): void {
  const { clock } = context;
  const deadlineMs = clock.monotonicMs() + msMax;
  const check = (): void => {
    const leftMs = deadlineMs - clock.monotonicMs();
    if (isDone() || leftMs <= 0) then();
    else context.afterMetadataChange(leftMs, check);
  };
  check();
}

/**
 * Waits until the requested topics have leaders, so that after a failure a client learns the new
 * leader in one request instead of retrying a dead node. If a partition has lost its quorum, only
 * the first request waits, so that the topic's other partitions stay quickly accessible.
 */
export function whenLeadersKnown(
  context: ShardService,
  requested: readonly NamedTopic[],
  then: () => void,
): void {
  const leaderless = (): TopicId[] => {
    const image = context.image();
    return requested.flatMap(({ topicId, name }) => {
      const topic = name === null ? image.topicsById.get(topicId) : image.topics.get(name);
      return topic === undefined || isLed(context, topic) ? [] : [topic.topicId];
    });
  };
  waitWhileLeaderless(context, leaderless, then);
}

function isLed(context: ShardService, { topicId, partitions }: TopicImage): boolean {
  const leaders = context.leaders();
  if (!hasLeaders(context.image(), leaders, topicId)) return false;
  return !partitions.some(({ partition }) => context.isLost(leaders.leaderOf(topicId, partition)));
}

/** Waits until `lacking` returns no topics, ignoring those for which an earlier wait timed out. */
function waitWhileLeaderless(
  context: ShardService,
  lacking: () => readonly TopicId[],
  then: () => void,
): void {
  const leaders = context.leaders();
  let left: readonly TopicId[] = [];
  const isDone = (): boolean => {
    left = lacking().filter((topicId) => !leaders.hasWaitTimedOut(topicId));
    return left.length === 0;
  };
  waitUntil(context, LEADERS_WAIT_MS, isDone, () => {
    for (const topicId of left) leaders.noteWaitTimedOut(topicId);
    then();
  });
}

/**
 * Like {@link whenLeadersKnown} for all topics that the session may describe. Topics created during
 * the wait are omitted, because clients do not expect to see a new topic without leaders.
 */
export function whenAllLeadersKnown(
  context: ShardService,
  then: (topics: readonly TopicImage[]) => void,
): void {
  const requested = [...context.image().topics.values()].filter(({ name }) =>
    context.access.allows('DESCRIBE', 'TOPIC', name),
  );
  whenLeadersKnown(context, requested, () => {
    const { topicsById } = context.image();
    then(requested.flatMap(({ topicId }) => topicsById.get(topicId) ?? []));
  });
}

/** A partition that the client wrongly expected this node to lead. */
export type LostLeadership = PartitionKey & {
  /** The epoch that has ended; -1 means the latest one known to this node. */
  readonly leaderEpoch: LeaderEpoch | -1;
};

/**
 * Waits until the new leaders are known, so that an error response can name them. Without a leader
 * hint, some clients take seconds to refresh their metadata.
 */
export function whenNewLeadersKnown(
  context: ShardService,
  requested: readonly LostLeadership[],
  then: () => void,
): void {
  const leaders = context.leaders();
  const knownEpoch = ({ topicId, partition }: PartitionKey): LeaderEpoch | -1 =>
    leaders.get(topicId, partition)?.leaderEpoch ?? -1;
  const lost = requested.map((lead) =>
    lead.leaderEpoch === -1 ? { ...lead, leaderEpoch: knownEpoch(lead) } : lead,
  );
  const unnamed = (): TopicId[] =>
    lost.flatMap((lead) => {
      const { topicId, partition, leaderEpoch } = lead;
      const leaderId = leaderSeenByClients(context.image(), leaders, topicId, partition);
      const hasChanged = leaderId !== context.nodeId || knownEpoch(lead) > leaderEpoch;
      return leaderId !== LEADER_NONE && hasChanged ? [] : [topicId];
    });
  waitWhileLeaderless(context, unnamed, then);
}
