/**
 * Decides how far a leader may compact without forcing a follower to download the prefix. A
 * follower holds compaction back for as long as it makes progress, so that it catches up under
 * continuous writes. One that is down or stuck does so only for a bounded time. Shard thread.
 */
import type { Clock } from '../../base/clock.js';
import type { LeaderEpoch, MonotonicMs, NodeId, Offset } from '../../base/units.js';
import type { Replica } from '../../replication/replica.js';

type Leader = Pick<Replica, 'highWatermark' | 'leaderEpoch' | 'followerProgress'>;

/** Where a follower below the high watermark was last seen, and since when. */
type Lag = {
  readonly leaderEpoch: LeaderEpoch;
  readonly offset: Offset;
  readonly sinceMs: MonotonicMs;
};

export class FollowerHolds {
  readonly #clock: Clock;
  readonly #waitMsMax: number;
  readonly #lags = new WeakMap<Leader, Map<NodeId, Lag>>();

  constructor(clock: Clock, waitMsMax: number) {
    this.#clock = clock;
    this.#waitMsMax = waitMsMax;
  }

  /** The committed offset that all followers worth waiting for have reached. */
  heldOffset(leader: Leader): Offset {
    const nowMs = this.#clock.monotonicMs();
    const { highWatermark, leaderEpoch } = leader;
    const before = this.#lags.get(leader);
    const lags = new Map<NodeId, Lag>();
    let held = highWatermark;
    for (const { id, match } of leader.followerProgress()) {
      const { offset } = match;
      if (offset >= highWatermark) continue;
      const lag = before?.get(id.nodeId);
      const isStuck = lag?.offset === offset && lag.leaderEpoch === leaderEpoch;
      const sinceMs = isStuck ? lag.sinceMs : nowMs;
      lags.set(id.nodeId, { leaderEpoch, offset, sinceMs });
      if (nowMs - sinceMs < this.#waitMsMax) held = Math.min(held, offset);
    }
    this.#lags.set(leader, lags);
    return held;
  }

  /** The follower is downloading the prefix, which does not move its match position. */
  noteProgress(leader: Leader, nodeId: NodeId): void {
    this.#lags.get(leader)?.delete(nodeId);
  }
}
