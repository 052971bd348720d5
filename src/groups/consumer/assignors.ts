/**
 * The server-side assignors of KIP-848. Each gives every partition of a subscribed topic to exactly
 * one of its subscribers. The result does not depend on the order of members or topics. Pure.
 */
import type { TopicId } from '../../base/units.js';
import { balanceQuotas, type Share } from './assignor-quotas.js';

export type Assignment = ReadonlyMap<TopicId, ReadonlySet<number>>;

export type AssignorMember = {
  readonly memberId: string;
  readonly instanceId: string | null;
  readonly topicIds: ReadonlySet<TopicId>;
  /** The previous target assignment. It may hold deleted or unsubscribed topics. */
  readonly current: Assignment;
};

/** Returns an assignment, possibly empty, for every member id. */
export type Assignor = (
  members: readonly AssignorMember[],
  partitionCounts: ReadonlyMap<TopicId, number>,
) => Map<string, Assignment>;

type Subscriber = {
  readonly index: number;
  readonly member: AssignorMember;
  readonly target: Map<TopicId, Set<number>>;
};

type Topic = {
  readonly topicId: TopicId;
  readonly count: number;
  readonly subscribers: Subscriber[];
};

type Partition = { readonly topicId: TopicId; readonly index: number; isAssigned: boolean };

type Holding = Share & { readonly subscriber: Subscriber; readonly previous: Partition[] };

/** The partitions of all topics with the same subscribers, which are interchangeable. */
type Pool = { readonly partitions: readonly Partition[]; readonly shares: readonly Holding[] };

export const ASSIGNORS: ReadonlyMap<string, Assignor> = new Map([
  ['uniform', assignor(assignUniform)],
  ['range', assignor(assignRange)],
]);

function assignor(assign: (topics: readonly Topic[], memberCount: number) => void): Assignor {
  return (members, partitionCounts) => {
    const topics = new Map<TopicId, Topic>();
    for (const [topicId, count] of partitionCounts) {
      topics.set(topicId, { topicId, count, subscribers: [] });
    }
    const targets = new Map<string, Assignment>();
    for (const [index, member] of [...members].sort(compareMembers).entries()) {
      const subscriber: Subscriber = { index, member, target: new Map() };
      targets.set(member.memberId, subscriber.target);
      for (const topicId of member.topicIds) topics.get(topicId)?.subscribers.push(subscriber);
    }
    const subscribed = [...topics.values()].filter(({ subscribers }) => subscribers.length > 0);
    subscribed.sort((a, b) => (a.topicId < b.topicId ? -1 : 1));
    assign(subscribed, members.length);
    return targets;
  };
}

/** Static members come first and by instance id, so that a restart does not change the order. */
function compareMembers(a: AssignorMember, b: AssignorMember): number {
  if ((a.instanceId === null) !== (b.instanceId === null)) return a.instanceId === null ? 1 : -1;
  return (a.instanceId ?? a.memberId) < (b.instanceId ?? b.memberId) ? -1 : 1;
}

/** Contiguous ranges: topics with equal subscribers and partition counts are co-partitioned. */
function assignRange(topics: readonly Topic[]): void {
  for (const { topicId, count, subscribers } of topics) {
    let next = 0;
    for (const [i, subscriber] of subscribers.slice(0, count).entries()) {
      const end = next + Math.ceil((count - next) / (subscribers.length - i));
      while (next < end) add(subscriber, topicId, next++);
    }
  }
}

/** First decides how many partitions of each pool a member gets, then which ones. */
function assignUniform(topics: readonly Topic[], memberCount: number): void {
  const bySubscribers = new Map<string, Topic[]>();
  for (const topic of topics) {
    const key = topic.subscribers.map(({ index }) => index).join();
    const alike = bySubscribers.get(key) ?? [];
    alike.push(topic);
    bySubscribers.set(key, alike);
  }
  const pools = Array.from(bySubscribers.values(), poolOf);
  balanceQuotas(pools, memberCount);
  for (const pool of pools) fillQuotas(pool);
}

function poolOf(topics: readonly Topic[]): Pool {
  const shares = (topics[0] as Topic).subscribers.map(
    (subscriber): Holding => ({ member: subscriber.index, quota: 0, subscriber, previous: [] }),
  );
  const partitions: Partition[] = [];
  for (const { topicId, count } of topics) {
    const owners = new Map<number, Holding>();
    for (const share of shares) {
      const owned = share.subscriber.member.current.get(topicId);
      if (owned !== undefined) for (const index of owned) owners.set(index, share);
    }
    for (let index = 0; index < count; index++) {
      const partition = { topicId, index, isAssigned: false };
      partitions.push(partition);
      owners.get(index)?.previous.push(partition);
    }
  }
  return { partitions, shares };
}

/** Members keep what their quota allows. The rest goes round-robin, which spreads each topic. */
function fillQuotas({ partitions, shares }: Pool): void {
  for (const { subscriber, previous, quota } of shares) {
    // Sorted by index, so that a member gives up part of each topic instead of whole topics.
    for (const partition of previous.sort((a, b) => a.index - b.index).slice(0, quota)) {
      partition.isAssigned = true;
      add(subscriber, partition.topicId, partition.index);
    }
  }
  const free = partitions.filter(({ isAssigned }) => !isAssigned).reverse();
  for (let round = 0, short = shares; short.length > 0; round++) {
    short = short.filter(({ previous, quota }) => previous.length + round < quota);
    for (const { subscriber } of short) {
      const { topicId, index } = free.pop() as Partition;
      add(subscriber, topicId, index);
    }
  }
}

function add({ target }: Subscriber, topicId: TopicId, partition: number): void {
  target.set(topicId, (target.get(topicId) ?? new Set<number>()).add(partition));
}
