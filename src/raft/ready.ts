/**
 * The core's output. The driver processes it in field order: write, start the sync, send messages,
 * apply commits. All `messages` can be sent at once, because the core holds back those that depend
 * on durable state until their {@link SyncToken} returns through `RaftGroup.synced`.
 */
import type { VoterId } from '../base/partition-key.js';
import type { ControlEntry, VotersEntry } from '../base/control-entry.js';
import type { EpochEntry, Position } from '../base/position.js';
import type { Offset } from '../base/units.js';
import type { BatchSlice, RaftMessage, Term } from './messages.js';

/** State that must be durable before any response that depends on it is sent (R6). */
export type HardState = {
  readonly term: Term;
  readonly votedFor: VoterId | null;
};

/** A log change. Applied in order, and visible to reads before messages are sent. */
export type LogWrite =
  /** Remove the entries at or after `to`. All are from epochs before the current term. */
  | { readonly kind: 'truncate'; readonly to: Position }
  /** Append the batches of slice number `index` of the append being stepped, from `from` on. */
  | {
      readonly kind: 'batches';
      readonly slice: BatchSlice;
      readonly index: number;
      readonly from: Position;
    }
  | { readonly kind: 'mark'; readonly mark: ControlEntry }
  /** Install the snapshot durably, then replace the log with an empty one that starts at `to`. */
  | {
      readonly kind: 'reset';
      readonly to: Position;
      readonly epochs: readonly EpochEntry[];
      /** The last voters entry below `to`. */
      readonly voters: VotersEntry | null;
      /** Null for an offered snapshot, which the driver has downloaded. */
      readonly state: Uint8Array | null;
    };

/**
 * A request to sync all writes so far, returned to the core when done. A newer token may replace an
 * older one. A token issued before a truncation does not advance the synced position.
 */
export type SyncToken = {
  readonly position: Position;
  readonly generation: number;
  /** The latest hard state, control entry, truncation or reset that the token covers. */
  readonly walSequence: number;
  /** False when only batches are new: with `durability=cached` they count as soon as written. */
  readonly needsWal: boolean;
};

/** Events for logs and metrics. Correctness does not depend on them. */
export type RaftEvent =
  | { readonly kind: 'leader'; readonly term: Term; readonly reason: ElectionReason }
  | { readonly kind: 'stepped-down'; readonly term: Term; readonly reason: StepDownReason }
  | { readonly kind: 'pre-vote' }
  | { readonly kind: 'campaign'; readonly term: Term }
  | { readonly kind: 'transfer-abandoned'; readonly to: VoterId }
  | { readonly kind: 'remembered' }
  /** Too many voters lost data: acknowledged entries at or after `from` may be gone. */
  | { readonly kind: 'possible-data-loss'; readonly from: Position }
  /** A voter no longer holds what it acknowledged, and does not know it. */
  | { readonly kind: 'follower-lost-data'; readonly voter: VoterId; readonly at: Position }
  /** An uncommitted step towards the target voters. */
  | { readonly kind: 'voters'; readonly voters: readonly VoterId[] }
  /** The leader is being removed from the voters and transfers leadership first. */
  | { readonly kind: 'leaving'; readonly to: VoterId }
  | { readonly kind: 'malformed'; readonly from: VoterId; readonly detail: string };

/** Why the winner of an election campaigned. */
export type ElectionReason =
  | 'start'
  | 'link-closed'
  | 'link-silent'
  | 'timeout'
  | 'transfer'
  | 'recovery';

export type StepDownReason = 'higher-term' | 'no-majority' | 'asked';

export type Ready = {
  /**
   * Buffer it in the write-ahead log before any of `writes`. It is durable when the token of this
   * Ready (or a newer one) comes back.
   */
  readonly hardState: HardState | null;
  /**
   * Do them now, in order, before `messages` and before the next `step`: later slices and orders
   * read the log. `batches` refer to the payload of the append that was stepped last.
   */
  readonly writes: readonly LogWrite[];
  /** Recovery is complete. Persist that before returning this Ready's token. */
  readonly hasRecovered: boolean;
  /** Start after `writes`. Null when nothing new has to become durable. */
  readonly sync: SyncToken | null;
  /** Send after `writes`. A message that cannot be sent is dropped. */
  readonly messages: readonly RaftMessage[];
  /**
   * The commit position moved here: everything below is on a quorum, and the writes it covers were
   * in earlier Readys. Apply it.
   */
  readonly commit: Position | null;
  readonly events: readonly RaftEvent[];
};

/**
 * How urgent an append is. `majority`: a commit may wait for it. `spare`: the quorum does not need
 * this voter. `copy`: the follower is a learner.
 */
export type Need = 'majority' | 'spare' | 'copy';

/**
 * Work for the leader's driver that reads the log. Taken after all Readys are processed, so that
 * the data is not truncated or closed in the same turn.
 */
export type Order =
  /** Read up to `bytesMax` from `from` to `limit`, then send `RaftGroup.appendMessage`. */
  | {
      readonly kind: 'append';
      readonly to: VoterId;
      readonly need: Need;
      readonly from: Position;
      readonly limit: Position;
      readonly bytesMax: number;
    }
  /** Capture the state, then call `RaftGroup.offerSnapshot`. */
  | { readonly kind: 'capture'; readonly to: VoterId }
  /** Send bytes [start, end) of the captured state in `RaftGroup.snapshotMessage`. */
  | {
      readonly kind: 'chunk';
      readonly to: VoterId;
      readonly start: number;
      readonly end: number;
    };

/** A follower as its leader sees it. */
export type FollowerStatus = {
  readonly id: VoterId;
  readonly isVoter: boolean;
  readonly state: 'probe' | 'replicate' | 'snapshot';
  readonly match: Position;
  /** How far it is known to have compacted its log. */
  readonly cleanedOffset: Offset;
  readonly isForgetful: boolean;
  /** Ticks since it was last known to hold everything the leader had at that moment. */
  readonly ticksBehind: number;
  /** The follower has caught up at least once. Until then, {@link ticksBehind} is an estimate. */
  readonly hasCaughtUp: boolean;
  /** Its link closed and it has not caught up since. */
  readonly hasLeft: boolean;
  /** Ticks since its last response; null if it has not responded in this term. */
  readonly ticksUnheard: number | null;
  /** It responded recently, so it can be a leadership transfer target. */
  readonly isHeard: boolean;
};

export type RaftRole = 'leader' | 'follower' | 'candidate' | 'learner';
