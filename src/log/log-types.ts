/** Types that the log exposes to replication, partitions and tools. */
import type { ControlEntry, VotersEntry } from '../base/control-entry.js';
import type { EpochEntry, Position } from '../base/position.js';
import type { FilePosition, LeaderEpoch, NodeId, Offset, WallMs } from '../base/units.js';

/**
 * Returns a range's bytes if some are still in the write buffer, valid until the next call for any
 * range. Usually returns null, meaning that the range can be read from its file.
 */
export type ReadBuffered = () => Uint8Array | null;

/**
 * Contiguous whole batches in one file. `fd` stays open until the end of the current event loop
 * iteration, even if the segment is deleted.
 */
export type LogRange = {
  readonly fd: number;
  readonly path: string;
  readonly readBuffered: ReadBuffered;
  readonly filePosition: FilePosition;
  readonly length: number;
  /** Offset of the first record of the first batch. */
  readonly baseOffset: Offset;
  /** Offset after the last record of the last batch. */
  readonly nextOffset: Offset;
};

/** Contiguous whole batches, possibly spanning segments. */
export type LogExtent = {
  readonly firstOffset: Offset;
  readonly nextOffset: Offset;
  readonly bytes: number;
};

/** A piece of the log for a follower; all of a slice was written in one epoch. */
export type LogSlice =
  | {
      readonly kind: 'batches';
      readonly from: Position;
      readonly to: Position;
      readonly epoch: LeaderEpoch;
      readonly range: LogRange;
    }
  | { readonly kind: 'mark'; readonly mark: ControlEntry };

/** The header fields of a validated batch that appendBatch needs. */
export type AppendHeader = {
  readonly lastOffsetDelta: number;
  readonly maxTimestamp: WallMs;
  readonly leaderEpoch: LeaderEpoch;
};

/** Result of a timestamp lookup. */
export type TimestampOffset = {
  readonly offset: Offset;
  readonly timestamp: WallMs;
  readonly leaderEpoch: LeaderEpoch;
  /** The batch is compressed, and the record is at this offset or later in the batch. */
  readonly isRough?: true;
};

/** Raft's persistent state: the current term and the vote cast in it. */
export type HardState = {
  readonly term: number;
  readonly votedFor: { readonly nodeId: NodeId; readonly directoryId: string } | null;
};

/** Resets a log after a snapshot: it restarts empty at `to`, with this history. */
export type LogReset = {
  readonly to: Position;
  readonly epochs: readonly EpochEntry[];
  /** The last voters entry before `to`; null if the initial voters still apply. */
  readonly voters: VotersEntry | null;
};

/** The compacted prefix that a replica's state refers to. */
export type PrefixReference = {
  readonly generation: number;
  /** If the prefix ends inside a tail segment: the size of that segment's head. */
  readonly hiddenBytes: number;
};

/** A new prefix, and the log start offset that takes effect with it. */
export type PrefixChange = PrefixReference & { readonly logStartOffset: Offset };

/** A change to a replica's state, kept in the state WAL until the next checkpoint. */
export type ReplicaOp =
  | { readonly kind: 'mark'; readonly mark: ControlEntry }
  /** Removes entries at or after `to`. */
  | { readonly kind: 'truncate'; readonly to: Position }
  /** Lowers the synced and promised offsets ahead of a truncation. */
  | { readonly kind: 'unpromise'; readonly offset: Offset }
  /** Discards everything; the log restarts at `to`, empty or with a prefix that ends there. */
  | ({ readonly kind: 'reset'; readonly prefix?: PrefixChange } & LogReset)
  /** Replaces everything before `start` with a compacted prefix. */
  | { readonly kind: 'prefix'; readonly start: Position; readonly prefix: PrefixChange }
  | { readonly kind: 'log-start'; readonly logStartOffset: Offset; readonly start: Position }
  /** Advances the synced and promised offsets. */
  | { readonly kind: 'synced'; readonly syncedOffset: Offset; readonly promisedOffset: Offset }
  /** See `ReplicaState.cachedBelow`. */
  | { readonly kind: 'cached'; readonly below: Offset }
  | { readonly kind: 'forgetful'; readonly isForgetful: boolean }
  /** The replica joined an existing Raft group. See `ReplicaState.isLate`. */
  | { readonly kind: 'late' };

/** A condition found by recovery: a stable code, and details for the log line. */
export type RecoveryFinding = {
  readonly kind: RecoveryCase;
  readonly detail: string;
};

export type RecoveryCase =
  | 'clean-stop'
  | 'torn-tail'
  | 'zero-tail'
  | 'bad-crc-last'
  | 'bad-crc-middle'
  | 'hole'
  | 'stale-epoch'
  | 'unknown-epoch'
  | 'unknown-marks'
  | 'segment-missing'
  | 'segment-short'
  | 'offset-index-rebuilt'
  | 'time-index-rebuilt'
  | 'mark-beyond-end'
  | 'truncate-replayed'
  | 'synced-bytes-missing'
  | 'left-over-bytes'
  | 'left-over-file'
  | 'prefix-damaged'
  | 'name-restored'
  | 'state-lost'
  | 'folder-lost'
  | 'page-cache-lost'
  | 'batches-lost';

/** A batch boundary. `offset` is the base offset of the batch that starts there, if any. */
export type Boundary = { readonly offset: Offset; readonly filePosition: FilePosition };
