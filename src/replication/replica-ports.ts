/** The dependencies of a replica and the events that it reports to its owner. Types only. */
import type { Clock } from '../base/clock.js';
import type { PartitionKey, VoterId } from '../base/partition-key.js';
import type { ControlEntry } from '../base/control-entry.js';
import type { Position } from '../base/position.js';
import type { Prng } from '../base/prng.js';
import type { NodeId, Offset } from '../base/units.js';
import type { LogRange } from '../log/log-types.js';
import type { PartitionLog } from '../log/partition-log.js';
import type { Wal } from '../log/wal/state/wal.js';
import type { RaftMessage } from '../raft/messages.js';
import type { RaftTuning } from '../raft/raft-config.js';
import type { RaftEvent } from '../raft/ready.js';
import type { BatchHeader } from '../records/batch.js';
import type { ReplicationThrottle } from './replication-throttle.js';
import type { QuiescentState } from './quiescence-tracker.js';
import type { DelayedAppends } from './delayed-appends.js';

export type ReplicationTuning = {
  readonly raft: RaftTuning;
  /** How often the shard calls `tick`. */
  readonly tickMs: number;
  /** replica.lag.time.max.ms: a follower behind for longer is not in sync. */
  readonly replicaLagMsMax: number;
  /** With this many active replicas on a thread, idle ones quiesce at once (default 500). */
  readonly manyActiveGroupsMin?: number;
};

export type ReplicaEvents = {
  /** Role, leader, epoch or serving state changed. */
  onRole(): void;
  onCommitted(highWatermark: Offset): void;
  /**
   * A batch was appended locally, as leader or follower. The header is valid only during the call.
   */
  onAppended(batch: Readonly<BatchHeader>, bytes: Uint8Array, start: number): void;
  /** Batches at or after `to` were removed from the local log. */
  onTruncated(to: Offset): void;
  /** The whole log was replaced by a snapshot. */
  onReset(): void;
  onControlEntryCommitted(entry: ControlEntry): void;
  /** The replica's synced offset moved. */
  onSynced?(): void;
  /** The replica has stopped and handles no more messages. Called once. */
  onFailed(error: Error): void;
  /** The log is corrupt at or after `from`. Without this handler, the replica fails. */
  onCorruption?(from: Offset): void;
  /** The owner must call `drain` in this loop iteration, or as soon as possible. */
  onDirty(): void;
  /** Called synchronously when the replica quiesces, and with null when it wakes or stops. */
  onQuiescence?(state: QuiescentState | null): void;
  /** For log lines and counters. */
  onEvent?(event: RaftEvent | ReplicaEvent): void;
};

/** Events of the driver, as opposed to the Raft core. */
export type ReplicaEvent =
  | { readonly kind: 'append-refused'; readonly from: NodeId; readonly reason: string }
  | { readonly kind: 'storage-full' };

export interface PeerTransport {
  /**
   * Returns false if the link is down, is full, or leads to a different directory than
   * `message.to`. Raft then resends from the log. Ranges are read before the loop iteration ends.
   */
  send(to: NodeId, group: PartitionKey, message: RaftMessage, ranges: readonly LogRange[]): boolean;
}

/** The state of the peer links. Without it, replicas never quiesce. */
export type PeerLiveness = {
  /** Whether the partition's link to the node is up and not suspected. */
  isLive(nodeId: NodeId, group: PartitionKey): boolean;
  /** The shard that owns the partition on another node. */
  shardAt(nodeId: NodeId, group: PartitionKey): number;
};

/** State that is transferred with a log reset. Without it, snapshots are empty. */
export type StateSnapshots = {
  /** A committed state: everything below `position`. */
  capture(): { readonly position: Position; readonly bytes: Uint8Array };
  /** Durable when it returns; the log is reset to `position` after it. */
  install(position: Position, bytes: Uint8Array): void;
};

export type ReplicaOptions = {
  readonly group: PartitionKey;
  readonly self: VoterId;
  /**
   * The voters in replica order, unless the log names others. A replica that is not listed is a
   * learner.
   */
  readonly voters: readonly VoterId[];
  readonly log: PartitionLog;
  readonly wal: Wal;
  readonly transport: PeerTransport;
  readonly liveness?: PeerLiveness | undefined;
  /** Throttles replication to new replicas. Unlimited by default. */
  readonly copies?: ReplicationThrottle | undefined;
  /** Delays appends to followers that the quorum does not need. No delay by default. */
  readonly spares?: DelayedAppends | undefined;
  /** Whether many replicas on this thread are active. False by default. */
  readonly hasManyActiveGroups?: (() => boolean) | undefined;
  readonly clock: Clock;
  /** Not shared with other replicas. */
  readonly random: Prng;
  readonly tuning: ReplicationTuning;
  readonly durability: () => 'synced' | 'cached';
  readonly events: ReplicaEvents;
  /** The free bytes of each node that is low on disk space. The owner keeps it current. */
  readonly lowDisks?: ReadonlyMap<NodeId, number> | undefined;
  /** Whether batches are withheld from followers that are low on disk space. False by default. */
  readonly holdsClientData?: boolean | undefined;
  /** While true, this replica does not campaign. */
  readonly isDiskHung?: (() => boolean) | undefined;
  readonly snapshots?: StateSnapshots | undefined;
};
