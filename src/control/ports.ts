/**
 * The interfaces that the control plane depends on: the metadata replica and log, a disk and a
 * transport. The broker supplies the implementations, and tests supply fakes.
 */
import type { VoterId } from '../base/partition-key.js';
import type { Position } from '../base/position.js';
import type { LeaderEpoch, NodeId, Offset, WallMs } from '../base/units.js';
import type { FollowerStatus } from '../raft/ready.js';
import type { Quorum } from './image/image.js';
import type { ControlMessage } from './messages.js';

/** The part of `replication/replica.ts` that the control plane uses of the metadata group. */
export type MetadataReplica = {
  readonly leaderId: NodeId;
  readonly leaderEpoch: LeaderEpoch;
  /** True on a leader whose first entry of the epoch is committed. The controller requires it. */
  readonly isServing: boolean;
  readonly highWatermark: Offset;
  readonly commitPosition: Position;
  readonly logEnd: Position;
  readonly voters: readonly VoterId[];
  /** Tick length, the unit of the times in {@link followerProgress}. */
  readonly tickMs: number;
  /** Empty unless this replica is the leader. */
  followerProgress(): readonly FollowerStatus[];
  /** Sets the target voters, which the leader converges on. */
  setTargetVoters(wish: Quorum): void;
  /** Sets the non-voting replicas. */
  setLearners(ids: readonly VoterId[]): void;
  /** Stamps and appends one batch; returns its base offset. Throws `NOT_LEADER`. */
  append(bytes: Uint8Array, start: number, length: number): Offset;
  /** Reports whether a quorum still followed this leader after the call. */
  confirmLeadership(done: (isConfirmed: boolean) => void): void;
};

/** One committed batch of the metadata log. */
export type MetadataBatch = {
  readonly baseOffset: Offset;
  /** Values of its records, in order; `baseOffset + values.length` is the next offset. */
  readonly values: readonly Uint8Array[];
  readonly sizeBytes: number;
};

/** The metadata group's log and its batch encoding. */
export type MetadataLog = {
  readonly logStartOffset: Offset;
  /** Whole batches from `from` on that end at or before `end`; at least one if there is one. */
  read(from: Offset, end: Offset, maxBytes: number): MetadataBatch[];
  /** Deletes whole segments below `offset`, which a snapshot must cover. */
  trimTo(offset: Offset): void;
  /** One record batch (v2, no compression) with these record values. */
  encodeBatch(values: readonly Uint8Array[], timestampMs: WallMs): Uint8Array;
};

export type ControlFile = { readonly fd: number; readonly path: string };

/** The part of `log/disk/disk.ts` that snapshots and `meta.properties` are written through. */
export type ControlDisk = {
  openFile(path: string, mode: 'read' | 'create'): ControlFile;
  close(file: ControlFile): void;
  writeAt(file: ControlFile, at: number, bytes: Uint8Array, start: number, length: number): void;
  readAt(file: ControlFile, at: number, bytes: Uint8Array, start: number, length: number): number;
  /** -1 when there is no such file. */
  fileSize(path: string): number;
  /** Syncs asynchronously. `done` never runs before the call returns. */
  syncLater(file: ControlFile, done: (error: Error | null) => void): void;
  syncNow(file: ControlFile): void;
  syncDirectory(path: string): void;
  rename(from: string, to: string): void;
  unlink(path: string): void;
  makeDirectory(path: string): void;
  list(path: string): string[];
};

/** Messages are ordered within a connection and may be lost when it closes. */
export type ControlTransport = {
  /** Returns false if the link is down or congested. The control plane retries. */
  sendControl(to: NodeId, message: ControlMessage): boolean;
};
