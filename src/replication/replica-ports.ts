/**
 * What a replica is made of and what it tells its owner: the ports between the driver and the rooms
 * around it. Types only.
 */
import type { Clock } from '../base/clock.js';
import type { GroupKey, VoterId } from '../base/group.js';
import type { Mark } from '../base/mark.js';
import type { Position } from '../base/position.js';
import type { Prng } from '../base/prng.js';
import type { NodeId, Offset } from '../base/units.js';
import type { LogRange } from '../log/log-types.js';
import type { PartitionLog } from '../log/partition-log.js';
import type { Wal } from '../log/wal/state/wal.js';
import type { RaftMessage } from '../raft/messages.js';
import type { RaftKnobs } from '../raft/raft-config.js';
import type { RaftEvent } from '../raft/ready.js';
import type { BatchHeader } from '../records/batch.js';
import type { CopyBudget } from './copy-budget.js';
import type { Quiet } from './quiet-groups.js';
import type { SpareRounds } from './spare-rounds.js';

export type ReplicationKnobs = {
  readonly raft: RaftKnobs;
  /** How often the shard calls `tick`. */
  readonly tickMs: number;
  /** replica.lag.time.max.ms: a follower behind for longer is not in sync. */
  readonly replicaLagMsMax: number;
  /** With so many groups of a thread awake, those without news rest at once (default 500). */
  readonly crowdMin?: number;
};

export type ReplicaEvents = {
  /** Role, leader, epoch or serving state changed. */
  onRole(): void;
  onCommitted(highWatermark: Offset): void;
  /** A batch is in the local log, leader's or follower's; its header is good for the call only. */
  onAppended(batch: Readonly<BatchHeader>): void;
  /** Batches at or behind `to` are gone from the local log. */
  onTruncated(to: Offset): void;
  /** The whole log was replaced by a snapshot. */
  onReset(): void;
  onMarkCommitted(mark: Mark): void;
  /** The replica's synced offset moved. */
  onSynced?(): void;
  /** The replica has ended; called once. It answers nobody any more. */
  onFailed(error: Error): void;
  /**
   * Bytes at or behind `from` are not what was appended. Who has no answer to that leaves it out:
   * then the replica ends.
   */
  onDamaged?(from: Offset): void;
  /** The replica's `drain` has work to do before the turn ends, or as soon as possible. */
  onDirty(): void;
  /** It went quiet, or (null) woke or ended; told at once. */
  onQuiet?(quiet: Quiet | null): void;
  /** For log lines and counters. */
  onEvent?(event: RaftEvent | ReplicaEvent): void;
};

/** What the driver itself has to tell. */
export type ReplicaEvent =
  | { readonly kind: 'append-refused'; readonly from: NodeId; readonly reason: string }
  | { readonly kind: 'storage-full' };

export interface PeerTransport {
  /**
   * False when the link is down, over its bound, or leads to another directory than `message.to`:
   * Raft sends again later, from the log. Ranges are read before the turn ends.
   */
  send(to: NodeId, group: GroupKey, message: RaftMessage, ranges: readonly LogRange[]): boolean;
}

/** What is known of the links to the other nodes: without it no group goes quiet. */
export type PeerLiveness = {
  /** The link for a group stands and is not silent. */
  isLive(nodeId: NodeId, group: GroupKey): boolean;
  /** Which shard of another node has a group. */
  shardAt(nodeId: NodeId, group: GroupKey): number;
};

/** State beside the log (metadata group only): an ordinary partition's snapshot is empty. */
export type StateSnapshots = {
  /** A committed state: everything below `position`. */
  capture(): { readonly position: Position; readonly bytes: Uint8Array };
  /** Durable when it returns; the log is reset to `position` after it. */
  install(position: Position, bytes: Uint8Array): void;
};

export type ReplicaOptions = {
  readonly group: GroupKey;
  readonly self: VoterId;
  /**
   * Who votes as long as the log does not say otherwise, in replica order. A self that is not among
   * them is a learner.
   */
  readonly voters: readonly VoterId[];
  readonly log: PartitionLog;
  readonly wal: Wal;
  readonly transport: PeerTransport;
  readonly liveness?: PeerLiveness | undefined;
  /** How fast new replicas are sent the log; at once where nobody says. */
  readonly copies?: CopyBudget | undefined;
  /** When voters that no majority needs are sent the log; at once where nobody says. */
  readonly spares?: SpareRounds | undefined;
  /** Many groups of this thread are awake; never so where nobody says. */
  readonly isCrowded?: (() => boolean) | undefined;
  readonly clock: Clock;
  /** For this replica alone. */
  readonly random: Prng;
  readonly knobs: ReplicationKnobs;
  readonly durability: () => 'synced' | 'cached';
  readonly events: ReplicaEvents;
  /** Whether another node's disk has room, as far as is known; true where nobody says. */
  readonly hasRoom?: ((nodeId: NodeId) => boolean) | undefined;
  /** While true, this replica does not campaign. */
  readonly isDiskHung?: (() => boolean) | undefined;
  readonly snapshots?: StateSnapshots | undefined;
};
