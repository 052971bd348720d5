/** The configuration of a Raft replica: identity, initial voters, recovered state and tuning. */
import { assert } from '../base/assert.js';
import type { VoterId } from '../base/partition-key.js';
import type { VotersEntry } from '../base/control-entry.js';
import type { EpochEntry, Position } from '../base/position.js';
import type { Prng } from '../base/prng.js';
import type { HardState } from './ready.js';

export type RaftTuning = {
  readonly heartbeatTicks: number;
  /** A follower refuses votes for this long after a message from its leader. */
  readonly electionTicksMin: number;
  /** Election timeouts are drawn from [min, max). */
  readonly electionTicksMax: number;
  /** How long a live member that waits for its disk may hold off an election. */
  readonly stallTicksMax: number;
  /** The delay between campaigns of consecutive voters after the leader is lost. */
  readonly campaignStaggerTicks: number;
  /** At startup, voters campaign in order instead of waiting for an election timeout. */
  readonly isEager: boolean;
  /** In-flight appends per follower. */
  readonly inflightMessagesMax: number;
  /** In-flight bytes per follower. One batch may exceed the limit. */
  readonly inflightBytesMax: number;
  readonly appendBytesMax: number;
  readonly snapshotChunkBytes: number;
  /** Largest state snapshot that is accepted. */
  readonly snapshotBytesMax: number;
  /** Idle time after which a group may become quiescent. */
  readonly quietTicks: number;
  /** Send a new commit position at once instead of with the next append or heartbeat. */
  readonly isCommitAnnounced: boolean;
};

/**
 * With 50 ms ticks: heartbeats every 100 ms, and elections after 0.6 to 1.2 s, or about 0.1 s when
 * a link closes.
 */
export const DEFAULT_RAFT_TUNING: RaftTuning = {
  heartbeatTicks: 2,
  electionTicksMin: 12,
  electionTicksMax: 24,
  stallTicksMax: 160,
  campaignStaggerTicks: 3,
  isEager: false,
  inflightMessagesMax: 64,
  inflightBytesMax: 4 * 1024 * 1024,
  appendBytesMax: 1024 * 1024,
  snapshotChunkBytes: 256 * 1024,
  snapshotBytesMax: 256 * 1024 * 1024,
  quietTicks: 10,
  isCommitAnnounced: false,
};

export type RaftConfig = {
  readonly self: VoterId;
  /**
   * The voters until the log contains a voters entry, in replica order: the first live one
   * campaigns first. If `self` is not among them, it is a learner.
   */
  readonly voters: readonly VoterId[];
  readonly tuning: RaftTuning;
  /** Election jitter and nonces; forked by the caller for this group alone. */
  readonly random: Prng;
  /** The recovered term and vote, which are persisted again at once; null for a new group. */
  readonly hardState: HardState | null;
  /** As recovered; everything below `start` was committed. Synced again before it counts. */
  readonly log: {
    readonly start: Position;
    readonly end: Position;
    readonly epochs: readonly EpochEntry[];
    /** The last voters entry before `start`, and all later ones. */
    readonly voters: readonly VotersEntry[];
  };
  /** The replica is recovering: it may have lost entries that it had acknowledged. */
  readonly isForgetful: boolean;
  /**
   * The replica was created after its group and has been recovering since. The log prefix received
   * so far may list it in an outdated voter set, even as the only voter.
   */
  readonly isLate: boolean;
};

/** Extra heartbeat delay when many groups are active. Two still fit in an election timeout. */
export function busyHeartbeatDelayTicks({ heartbeatTicks, electionTicksMin }: RaftTuning): number {
  return Math.max(0, Math.min(heartbeatTicks, (electionTicksMin >> 1) - heartbeatTicks));
}

export function assertTuning(tuning: RaftTuning): void {
  const { heartbeatTicks, electionTicksMin, electionTicksMax } = tuning;
  assert(heartbeatTicks > 0, 'the heartbeat interval is positive', { heartbeatTicks });
  assert(electionTicksMin > heartbeatTicks, 'the election timeout exceeds the heartbeat interval', {
    electionTicksMin,
    heartbeatTicks,
  });
  assert(electionTicksMax > electionTicksMin, 'election timeouts differ');
  assert(tuning.inflightMessagesMax > 0 && tuning.appendBytesMax > 0, 'send limits are positive');
}
