/** What a Raft group is told when it starts: who it is, who the others are, how long to wait. */
import { assert } from '../base/assert.js';
import type { VoterId } from '../base/group.js';
import type { VotersMark } from '../base/mark.js';
import type { EpochEntry, Position } from '../base/position.js';
import type { Prng } from '../base/prng.js';
import type { HardState } from './ready.js';

export type RaftKnobs = {
  /** A leader speaks at least this often. */
  readonly heartbeatTicks: number;
  /** A follower that heard its leader within this time refuses its vote to others. */
  readonly electionTicksMin: number;
  /** Election timeouts lie in [min, max); a leader without a majority for max steps down. */
  readonly electionTicksMax: number;
  /** How long a live member that waits for its disk may hold off an election. */
  readonly stallTicksMax: number;
  /** Ticks between the candidacies of neighbours in voter order after a leader was lost. */
  readonly standTicks: number;
  /** At the start, too, voters stand one after the other in their order and not after a timeout. */
  readonly isEager: boolean;
  /** Appends on their way to one follower. */
  readonly inflightMessagesMax: number;
  /** Bytes on their way to one follower; one batch may go over. */
  readonly inflightBytesMax: number;
  readonly appendBytesMax: number;
  readonly snapshotChunkBytes: number;
  /** Largest state snapshot that is accepted. */
  readonly snapshotBytesMax: number;
  /** A group whose driver lets it goes quiet after so long without news. */
  readonly quietTicks: number;
  /** Tell followers of a commit at once, not with the next append or heartbeat. */
  readonly isCommitAnnounced: boolean;
};

/** 50 ms ticks: beats every 100 ms, elections after 0.6 to 1.2 s, or ~0.1 s when a link closes. */
export const DEFAULT_RAFT_KNOBS: RaftKnobs = {
  heartbeatTicks: 2,
  electionTicksMin: 12,
  electionTicksMax: 24,
  stallTicksMax: 160,
  standTicks: 3,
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
   * Who votes as long as the log does not say otherwise; in replica order: the first live one
   * stands first after a leader was lost. A self that is not among them is a learner.
   */
  readonly voters: readonly VoterId[];
  readonly knobs: RaftKnobs;
  /** Election jitter and nonces; forked by the caller for this group alone. */
  readonly random: Prng;
  /** As recovered; null for a group that never heard of a term. Made durable again at once. */
  readonly hardState: HardState | null;
  /** As recovered; everything below `start` was committed. Synced again before it counts. */
  readonly log: {
    readonly start: Position;
    readonly end: Position;
    readonly epochs: readonly EpochEntry[];
    /** The last voters mark before `start`, and all behind it. */
    readonly voters: readonly VotersMark[];
  };
  /** Recovery cut what this replica may have acknowledged (DESIGN.md §4). */
  readonly isForgetful: boolean;
  /**
   * Forgetful since it was made, after its group had begun. What a leader has brought so far may
   * name this replica among voters of old, even as the only one.
   */
  readonly isLate: boolean;
};

/** How much later a beat may be in a crowd, so that two of them fit in every election timeout. */
export function crowdPauseTicks({ heartbeatTicks, electionTicksMin }: RaftKnobs): number {
  return Math.max(0, Math.min(heartbeatTicks, (electionTicksMin >> 1) - heartbeatTicks));
}

export function assertKnobs(knobs: RaftKnobs): void {
  const { heartbeatTicks, electionTicksMin, electionTicksMax } = knobs;
  assert(heartbeatTicks > 0, 'a leader speaks', { heartbeatTicks });
  assert(electionTicksMin > heartbeatTicks, 'several beats fit in an election timeout', {
    electionTicksMin,
    heartbeatTicks,
  });
  assert(electionTicksMax > electionTicksMin, 'election timeouts differ');
  assert(knobs.inflightMessagesMax > 0 && knobs.appendBytesMax > 0, 'something may be sent');
}
