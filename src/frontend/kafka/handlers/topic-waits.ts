/** What clients wait for before they are told of topics: bounded, then they hear how things are. */
import type { GroupKey } from '../../../base/group.js';
import { LEADER_NONE, type LeaderEpoch, type TopicId } from '../../../base/units.js';
import { hasLeaders, leaderSeenByClients } from '../../../control/image/leader-table.js';
import type { TopicImage } from '../../../control/image/image.js';
import type { ShardService } from '../../../service/service.js';

/** For the leaders of a topic that exists. */
const LEADERS_WAIT_MS = 500;
/** For a broker that has just started. */
const START_WAIT_MS = 5_000;

/** A topic by its name, or without one by its id. */
export type NamedTopic = { readonly name: string | null; readonly topicId: TopicId };

/** A broker that starts knows no topics yet: its clients wait, bounded, until it does. */
export function whenCurrent(context: ShardService, then: () => void): void {
  waitUntil(context, START_WAIT_MS, () => context.isCurrent(), then);
}

/** Looks at once and with all news of the cluster; `msMax` later `then` runs in any case. */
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
    else context.afterNews(leftMs, check);
  };
  check();
}

/**
 * Waits, bounded, until every asked topic has its leaders: who has just lost one asks once and is
 * told the successor, instead of again and again a node that is dead. Where a partition has lost
 * its majority only the first client waits for it: the others want to know of the topic's other
 * partitions.
 */
export function whenLed(
  context: ShardService,
  asked: readonly NamedTopic[],
  then: () => void,
): void {
  const leaderless = (): TopicId[] => {
    const image = context.image();
    return asked.flatMap(({ topicId, name }) => {
      const topic = name === null ? image.topicsById.get(topicId) : image.topics.get(name);
      return topic === undefined || isLed(context, topic) ? [] : [topic.topicId];
    });
  };
  whenNoneLacks(context, leaderless, then);
}

function isLed(context: ShardService, { topicId, partitions }: TopicImage): boolean {
  const leaders = context.leaders();
  if (!hasLeaders(context.image(), leaders, topicId)) return false;
  return !partitions.some(({ partition }) => context.isLost(leaders.leaderOf(topicId, partition)));
}

/** `lacking`: topics without a leader; those that somebody waited for in vain do not count. */
function whenNoneLacks(
  context: ShardService,
  lacking: () => readonly TopicId[],
  then: () => void,
): void {
  const leaders = context.leaders();
  let left: readonly TopicId[] = [];
  const isDone = (): boolean => {
    left = lacking().filter((topicId) => !leaders.isHopeless(topicId));
    return left.length === 0;
  };
  waitUntil(context, LEADERS_WAIT_MS, isDone, () => {
    for (const topicId of left) leaders.noteHopeless(topicId);
    then();
  });
}

/**
 * The same for all topics that there are now. One that is created meanwhile is left out: it would
 * have no leaders yet, and Kafka's clients are never shown a topic before it has them.
 */
export function whenAllLed(
  context: ShardService,
  then: (topics: readonly TopicImage[]) => void,
): void {
  const asked = [...context.image().topics.values()];
  whenLed(context, asked, () => {
    const { topicsById } = context.image();
    then(asked.flatMap(({ topicId }) => topicsById.get(topicId) ?? []));
  });
}

/** A partition whose leader a client took this node for. */
export type LostLead = GroupKey & {
  /** The epoch that is over; -1 for the last one that this node heard of. */
  readonly leaderEpoch: LeaderEpoch | -1;
};

/**
 * Who is refused by a node that has just lost the lead hears who has it now: some clients look for
 * a leader that nobody named to them only seconds later. Waits, bounded, for that name.
 */
export function whenSucceeded(
  context: ShardService,
  asked: readonly LostLead[],
  then: () => void,
): void {
  const leaders = context.leaders();
  const heard = ({ topicId, partition }: GroupKey): LeaderEpoch | -1 =>
    leaders.get(topicId, partition)?.leaderEpoch ?? -1;
  const lost = asked.map((lead) =>
    lead.leaderEpoch === -1 ? { ...lead, leaderEpoch: heard(lead) } : lead,
  );
  const unnamed = (): TopicId[] =>
    lost.flatMap((lead) => {
      const { topicId, partition, leaderEpoch } = lead;
      const leaderId = leaderSeenByClients(context.image(), leaders, topicId, partition);
      const isNews = leaderId !== context.nodeId || heard(lead) > leaderEpoch;
      return leaderId !== LEADER_NONE && isNews ? [] : [topicId];
    });
  whenNoneLacks(context, unnamed, then);
}
