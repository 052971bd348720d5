/**
 * Tracks a shard's quiescent partitions and checks that its peers agree. If a replica fails,
 * reopens or misses a wake-up, its partition is leaderless for at most a few heartbeats. Shard
 * thread.
 *
 * Each link heartbeat carries a digest of the quiescent partitions that the sender leads and the
 * receiver follows. The digest is a sum that is updated incrementally, so the cost of a heartbeat
 * does not depend on the number of partitions.
 *
 *     leader  ──[groups, sum, …]──▶  follower    After three mismatches in a row, the follower
 *             ◀──[…, isLost]───────              wakes its replicas and sets `isLost`. The leader
 *                                                then wakes its own.
 */
import { fnv1a } from '../base/hash.js';
import type { PartitionKey } from '../base/partition-key.js';
import { formatPartitionKey } from '../base/partition-key.js';
import type { LeaderEpoch, NodeId } from '../base/units.js';
import type { LinkHeartbeat } from './transport/peer-frame.js';

/** One or two mismatches can result from a heartbeat that crosses a state change. */
const DIFFERENCES_MAX = 3;
/** Lets a node id and a shard index share one numeric key. */
const SHARDS_MAX = 65_536;

/** The state in which a replica quiesced. */
export type QuiescentState = {
  readonly leaderId: NodeId;
  readonly leaderEpoch: LeaderEpoch;
  /** The followers that the leader notified. Empty on a follower. */
  readonly notified: readonly NodeId[];
};

/** Whether the digest mismatch was found locally or by the peer. Appears in logs. */
export type WakeCause = 'differ' | 'asked to speak';

export type QuiescentReplica = { readonly group: PartitionKey; wake(): void };

export type QuiescenceTrackerOptions = {
  readonly self: NodeId;
  /** The shard that owns the partition on another node. */
  readonly shardAt: (nodeId: NodeId, group: PartitionKey) => number;
  /** Reports how many replicas a heartbeat woke, for logs and metrics. */
  readonly onWoken: (nodeId: NodeId, groups: number, why: WakeCause) => void;
};

/** The quiescent partitions shared with one shard of another node. */
class Pair {
  /** Led here and followed by the peer. */
  readonly led = new Map<QuiescentReplica, number>();
  ledSum = 0;
  /** Followed here and led by the peer. */
  readonly followed = new Map<QuiescentReplica, number>();
  followedSum = 0;
  /** Consecutive digest mismatches. */
  differences = 0;
  /** The next heartbeat reports the mismatch to the peer. */
  isLost = false;
}

export class QuiescenceTracker {
  readonly #options: QuiescenceTrackerOptions;
  readonly #members = new Map<QuiescentReplica, readonly Pair[]>();
  readonly #pairs = new Map<number, Pair>();

  constructor(options: QuiescenceTrackerOptions) {
    this.#options = options;
  }

  get size(): number {
    return this.#members.size;
  }

  /** Records that a replica quiesced, or with null that it woke or stopped. */
  note(member: QuiescentReplica, state: QuiescentState | null): void {
    this.#forget(member);
    if (state === null) return;
    const { self, shardAt } = this.#options;
    const { group } = member;
    const sum = hashOf(group, state.leaderEpoch);
    const isLed = state.leaderId === self;
    const others = isLed ? state.notified : [state.leaderId];
    const pairs = others.map((nodeId) => this.#pair(nodeId, shardAt(nodeId, group)));
    for (const pair of pairs) {
      if (isLed) {
        pair.led.set(member, sum);
        pair.ledSum = (pair.ledSum + sum) >>> 0;
      } else {
        pair.followed.set(member, sum);
        pair.followedSum = (pair.followedSum + sum) >>> 0;
      }
    }
    this.#members.set(member, pairs);
  }

  /** Builds the next heartbeat for a shard of another node. */
  heartbeat(nodeId: NodeId, shard: number): LinkHeartbeat {
    const pair = this.#pair(nodeId, shard);
    const { isLost, led, ledSum } = pair;
    pair.isLost = false;
    return { groups: led.size, sum: ledSum, isLost };
  }

  onHeartbeat(nodeId: NodeId, shard: number, { groups, sum, isLost }: LinkHeartbeat): void {
    const pair = this.#pair(nodeId, shard);
    const isSame = groups === pair.followed.size && sum === pair.followedSum;
    pair.differences = isSame ? 0 : pair.differences + 1;
    if (pair.differences >= DIFFERENCES_MAX) {
      pair.differences = 0;
      pair.isLost = true;
      this.#wake(nodeId, pair.followed, 'differ');
    }
    if (isLost) this.#wake(nodeId, pair.led, 'asked to speak');
  }

  #wake(nodeId: NodeId, members: ReadonlyMap<QuiescentReplica, number>, why: WakeCause): void {
    // Waking a member removes it from the map.
    const all = [...members.keys()];
    for (const member of all) member.wake();
    this.#options.onWoken(nodeId, all.length, why);
  }

  #forget(member: QuiescentReplica): void {
    const pairs = this.#members.get(member);
    if (pairs === undefined) return;
    this.#members.delete(member);
    for (const pair of pairs) {
      pair.ledSum = (pair.ledSum - (pair.led.get(member) ?? 0)) >>> 0;
      pair.led.delete(member);
      pair.followedSum = (pair.followedSum - (pair.followed.get(member) ?? 0)) >>> 0;
      pair.followed.delete(member);
    }
  }

  #pair(nodeId: NodeId, shard: number): Pair {
    const key = nodeId * SHARDS_MAX + shard;
    let pair = this.#pairs.get(key);
    if (pair === undefined) {
      pair = new Pair();
      this.#pairs.set(key, pair);
    }
    return pair;
  }
}

/** The sum of these hashes depends on the partitions and epochs, but not on their order. */
function hashOf(group: PartitionKey, leaderEpoch: LeaderEpoch): number {
  return fnv1a(`${formatPartitionKey(group)}:${leaderEpoch}`);
}
