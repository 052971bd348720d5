/**
 * Which groups of a shard are quiet, with whom, and whether the other nodes see it alike. One
 * promise: a word that was lost (a replica ended, was closed and opened again, never heard that its
 * group woke) leaves no group without a leader for longer than a few beats. Shard thread.
 *
 * Beats of a link carry a digest of the groups that the sender leads quietly with the receiver; it
 * compares it with what it quietly follows there. Both change by an addition for each group that
 * comes or goes, so a beat costs the same with ten groups and with ten thousand.
 *
 *     leader  ──[groups, sum, …]──▶  follower    differs three times in a row: what it follows
 *             ◀──[…, isLost]───────              there looks for itself, and its own beats say so;
 *                                                what the leader leads with it speaks again
 */
import { fnv1a } from '../base/hash.js';
import type { GroupKey } from '../base/group.js';
import { groupText } from '../base/group.js';
import type { LeaderEpoch, NodeId } from '../base/units.js';
import type { Beat } from './transport/peer-frame.js';

/** One or two may cross with what they speak of. */
const DIFFERENCES_MAX = 3;
/** Shards of a node: what a link is named after fits into a number. */
const SHARDS_MAX = 65_536;

/** A replica that went quiet. */
export type Quiet = {
  readonly leaderId: NodeId;
  readonly leaderEpoch: LeaderEpoch;
  /** Whom the leader has told; a follower's is empty. */
  readonly told: readonly NodeId[];
};

/** A digest did not fit, here or at the other end. */
export type Cause = 'differ' | 'asked to speak';

export type QuietMember = { readonly group: GroupKey; wake(): void };

export type QuietGroupsOptions = {
  readonly self: NodeId;
  /** Which shard of another node has a group. */
  readonly shardAt: (nodeId: NodeId, group: GroupKey) => number;
  /** For log lines and counters: groups that were woken because of a beat. */
  readonly onWoken: (nodeId: NodeId, groups: number, why: Cause) => void;
};

/** What this shard and one of another node have in common. */
class Pair {
  /** Groups led here, quietly, with a replica there. */
  readonly led = new Map<QuietMember, number>();
  ledSum = 0;
  /** Groups followed here whose quiet leader is there. */
  readonly followed = new Map<QuietMember, number>();
  followedSum = 0;
  /** Digests in a row that did not fit. */
  differences = 0;
  /** The next beat says that those of the other side do not fit. */
  isLost = false;
}

export class QuietGroups {
  readonly #options: QuietGroupsOptions;
  readonly #members = new Map<QuietMember, readonly Pair[]>();
  readonly #pairs = new Map<number, Pair>();

  constructor(options: QuietGroupsOptions) {
    this.#options = options;
  }

  get size(): number {
    return this.#members.size;
  }

  /** A replica went quiet, or quiet anew with another leader; null: it is awake, or is no more. */
  note(member: QuietMember, quiet: Quiet | null): void {
    this.#forget(member);
    if (quiet === null) return;
    const { self, shardAt } = this.#options;
    const { group } = member;
    const sum = hashOf(group, quiet.leaderEpoch);
    const isLed = quiet.leaderId === self;
    const others = isLed ? quiet.told : [quiet.leaderId];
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

  /** What the next beat to a shard of another node says. */
  beat(nodeId: NodeId, shard: number): Beat {
    const pair = this.#pair(nodeId, shard);
    const { isLost, led, ledSum } = pair;
    pair.isLost = false;
    return { groups: led.size, sum: ledSum, isLost };
  }

  heard(nodeId: NodeId, shard: number, { groups, sum, isLost }: Beat): void {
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

  #wake(nodeId: NodeId, members: ReadonlyMap<QuietMember, number>, why: Cause): void {
    // Each leaves the map as it wakes.
    const all = [...members.keys()];
    for (const member of all) member.wake();
    this.#options.onWoken(nodeId, all.length, why);
  }

  #forget(member: QuietMember): void {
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

/** Whatever the order in which they are added up, other groups or other epochs give other sums. */
function hashOf(group: GroupKey, leaderEpoch: LeaderEpoch): number {
  return fnv1a(`${groupText(group)}:${leaderEpoch}`);
}
