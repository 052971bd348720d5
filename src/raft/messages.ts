/**
 * Messages between the members of a Raft group. They carry batch ranges only; the driver attaches
 * the bytes. Sender and recipient are (node, directory) pairs, so a node with a wiped disk neither
 * votes nor counts under its old identity.
 */
import type { VoterId } from '../base/partition-key.js';
import { type ControlEntry, positionAfterEntry, type VotersEntry } from '../base/control-entry.js';
import type { EpochEntry, Position } from '../base/position.js';
import type { LeaderEpoch, Offset } from '../base/units.js';

/** The epoch of an empty log, or an unknown epoch. */
export const EPOCH_NONE: LeaderEpoch = -1;

/** The Raft term. Other modules call it the leader epoch. */
export type Term = LeaderEpoch;

/** Consecutive batches of one epoch. Both ends are entry boundaries in the sender's log. */
export type BatchSlice = {
  readonly kind: 'batches';
  readonly from: Position;
  /** Has the same control entry count as `from`, and a larger offset. */
  readonly to: Position;
  readonly epoch: LeaderEpoch;
  /** Size of the batches in the payload that travels with the message. */
  readonly byteLength: number;
};

export type ControlEntrySlice = { readonly kind: 'mark'; readonly mark: ControlEntry };

export type Slice = BatchSlice | ControlEntrySlice;

type Envelope = {
  readonly from: VoterId;
  readonly to: VoterId;
  /** The sender's term; in a pre-vote, the term in which it would campaign. */
  readonly term: Term;
};

/** Asks whether the receiver would grant a vote. Changes no state there (R14). */
export type PreVote = Envelope & {
  readonly type: 'pre-vote';
  /** Matches responses to this round of requests. */
  readonly nonce: number;
  readonly lastEpoch: LeaderEpoch;
  readonly lastPosition: Position;
  /** The sender is recovering: it may have lost acknowledged entries and only polls the voters. */
  readonly isForgetful: boolean;
};

export type PreVoted = Envelope & {
  readonly type: 'pre-voted';
  readonly nonce: number;
  readonly isGranted: boolean;
  /** The responder has a live leader. */
  readonly hasLeader: boolean;
  readonly isForgetful: boolean;
  readonly lastEpoch: LeaderEpoch;
  readonly lastPosition: Position;
};

export type Vote = Envelope & {
  readonly type: 'vote';
  readonly lastEpoch: LeaderEpoch;
  readonly lastPosition: Position;
  /** The leader asked for this election: a live leader is no reason to refuse. */
  readonly isTransfer: boolean;
  /** Too many voters are recovering: the longest log wins, and the vote must be unanimous. */
  readonly isRecovery: boolean;
};

/** A vote response. A refusal sent to the leader declines a leadership transfer. */
export type Voted = Envelope & { readonly type: 'voted'; readonly isGranted: boolean };

/** Entries after `prevPosition`. Without slices, a probe for the common prefix. */
export type Append = Envelope & {
  readonly type: 'append';
  /** The latest heartbeat round, echoed in responses. */
  readonly round: number;
  readonly prevEpoch: LeaderEpoch;
  readonly prevPosition: Position;
  readonly slices: readonly Slice[];
  readonly commit: Position;
  /** The nonce of a recovering receiver that has caught up; otherwise 0. */
  readonly remembered: number;
};

export type Heartbeat = Envelope & {
  readonly type: 'heartbeat';
  readonly round: number;
  readonly commit: Position;
  readonly remembered: number;
  /** Announces quiescence. A follower that disagrees responds, which wakes the leader. */
  readonly isQuiet: boolean;
};

/** Where a follower's log diverges: its largest epoch not above the probe's (KIP-279). */
export type Rejection = {
  /** The `prevPosition` that did not match. */
  readonly position: Position;
  readonly epoch: LeaderEpoch;
  /** End of that epoch in the follower's log. */
  readonly end: Position;
};

/** Cumulative response to appends, heartbeats and an installed snapshot. */
export type Appended = Envelope & {
  readonly type: 'appended';
  readonly round: number;
  /** Matches the leader's log and is durable. Only this counts towards a commit (R9). */
  readonly match: Position;
  /** Matches the leader's log but may not be durable yet. Never below `match`. */
  readonly received: Position;
  /** The nonce of a recovering replica, which does not count towards commits; otherwise 0. */
  readonly forgetful: number;
  readonly rejection: Rejection | null;
  /** How far the follower has compacted its log. Absent if it has not. */
  readonly cleanedOffset?: Offset;
};

/** A piece of a state snapshot for a follower that is below the leader's log start. */
export type SnapshotChunk = Envelope & {
  readonly type: 'snapshot';
  readonly round: number;
  /** Everything below is in the snapshot, and committed (R15). */
  readonly position: Position;
  /** Epoch history below `position`. */
  readonly epochs: readonly EpochEntry[];
  /** The last voters entry below `position`; null if the initial voters still apply. */
  readonly voters: VotersEntry | null;
  readonly totalBytes: number;
  readonly chunkStart: number;
  readonly bytes: Uint8Array;
  /** Carries no bytes: the state is large, so the receiver's driver downloads it. */
  readonly isOffer?: true;
};

export type SnapshotReceived = Envelope & {
  readonly type: 'snapshot-received';
  readonly round: number;
  readonly position: Position;
  /** Bytes held so far; the next chunk starts here. */
  readonly receivedBytes: number;
};

/** Leadership transfer: asks a follower to campaign immediately. */
export type TimeoutNow = Envelope & { readonly type: 'timeout-now' };

export type RaftMessage =
  | PreVote
  | PreVoted
  | Vote
  | Voted
  | Append
  | Heartbeat
  | Appended
  | SnapshotChunk
  | SnapshotReceived
  | TimeoutNow;

/** Whether only a leader sends this type of message. */
export function isLeaderMessage(message: RaftMessage): boolean {
  const { type } = message;
  return type === 'append' || type === 'heartbeat' || type === 'snapshot' || type === 'timeout-now';
}

export function sliceStart(slice: Slice): Position {
  return slice.kind === 'mark' ? slice.mark.at : slice.from;
}

export function sliceEnd(slice: Slice): Position {
  return slice.kind === 'mark' ? positionAfterEntry(slice.mark) : slice.to;
}

export function sliceEpoch(slice: Slice): LeaderEpoch {
  return slice.kind === 'mark' ? slice.mark.epoch : slice.epoch;
}
