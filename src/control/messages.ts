/**
 * Control messages between the main threads of two nodes. The peer link serializes them, so field
 * names are part of the protocol. Messages may be lost; the sender of a request retries with the
 * same id.
 */
import type { VoterId } from '../base/partition-key.js';
import type { DirectoryId, LeaderEpoch, NodeId, Offset, TopicId } from '../base/units.js';
import type { ControlOp } from './operations.js';

/** A request to the controller. `requestId` is stable across retries and controller changes. */
export type RequestMessage = {
  readonly kind: 'request';
  readonly requestId: string;
  readonly op: ControlOp;
};

/** A ControlResult, or the reason why the request was not processed. */
export type ResponseMessage = {
  readonly kind: 'response';
  readonly requestId: string;
  readonly answer:
    | { readonly kind: 'done'; readonly offset: Offset; readonly value: unknown }
    /** Retry at `leaderId`, or wait if it is -1. */
    | { readonly kind: 'not-controller'; readonly leaderId: NodeId }
    | { readonly kind: 'busy' };
};

/** Sent by every registered broker to the controller, periodically and on state changes. */
export type HeartbeatMessage = {
  readonly kind: 'heartbeat';
  readonly nodeId: NodeId;
  readonly directoryId: DirectoryId;
  readonly incarnation: string;
  /** Applied offset of the sender's image. */
  readonly appliedOffset: Offset;
  /** The sender has carried out the topic deletions below this offset. */
  readonly reconciledOffset: Offset;
  /** False while starting and while shutting down: a broker that is not ready is fenced. */
  readonly isReady: boolean;
  /** Highest feature level that the sender supports. The first release omits it. */
  readonly featureLevelMax?: number;
};

/**
 * A partition's leadership. `version` orders the entries of an epoch, which all come from one node.
 */
export type LeaderEntry = {
  readonly topicId: TopicId;
  readonly partition: number;
  /** -1 if the leader of that epoch resigned. */
  readonly leaderId: NodeId;
  readonly leaderEpoch: LeaderEpoch;
  readonly inSync: readonly NodeId[];
  readonly version: number;
  /** The last committed voter change. Absent while the partition has its initial voters. */
  readonly voters?: VoterReport;
};

export type VoterReport = {
  readonly voters: readonly VoterId[];
  /** Version of the target assignment that the change was made for. */
  readonly followed: number;
  /** Control entries in the partition's log up to and including this change. */
  readonly marks: number;
};

export type LeadersMessage = {
  readonly kind: 'leaders';
  readonly entries: readonly LeaderEntry[];
};

/**
 * Requests `settled` once the receiver has applied `offset` and knows a serving leader for every
 * partition of the topics.
 */
export type SettleMessage = {
  readonly kind: 'settle';
  readonly id: number;
  readonly offset: Offset;
  readonly topicIds: readonly TopicId[];
};

export type SettledMessage = { readonly kind: 'settled'; readonly id: number };

export type ControlMessage =
  | RequestMessage
  | ResponseMessage
  | HeartbeatMessage
  | LeadersMessage
  | SettleMessage
  | SettledMessage;
