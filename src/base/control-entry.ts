/**
 * Control entries: log entries that take no offset. They are replicated, synced and committed like
 * batches, but stored in the state WAL and checkpoints instead of segments, so clients see no gaps
 * in offsets.
 */
import type { VoterId } from './partition-key.js';
import type { Position } from './position.js';
import type { LeaderEpoch, Offset, WallMs } from './units.js';

type ControlEntryBase = {
  /** Epoch of the leader that wrote it. */
  readonly epoch: LeaderEpoch;
  /** The position before the entry. See {@link positionAfterEntry}. */
  readonly at: Position;
};

/** A new leader's first entry. */
export type EpochStartEntry = ControlEntryBase & { readonly kind: 'epoch-start' };

/** Moves logStartOffset once committed: everything below is gone for clients. */
export type LogStartEntry = ControlEntryBase & {
  readonly kind: 'log-start';
  readonly logStartOffset: Offset;
};

/** A new voter set. It takes effect when appended, before it is committed. */
export type VotersEntry = ControlEntryBase & {
  readonly kind: 'voters';
  /** In replica order. */
  readonly voters: readonly VoterId[];
  /** The number of the target assignment that this step belongs to. The key is persisted. */
  readonly wish: number;
};

/** By `atMs`, every replica had cleaned its log up to `offset`. */
export type CleanedCheckpoint = { readonly offset: Offset; readonly atMs: WallMs };

/** What the replicas of a compacted partition may remove. The keys are persisted. */
export type CompactionLimits = {
  /** Records below may be cleaned. At most the last stable offset. */
  readonly pointOffset: Offset;
  /** Tombstones and transaction markers below may be removed. */
  readonly horizonOffset: Offset;
  /** Future horizons that are waiting for `delete.retention.ms`, in ascending order. */
  readonly cleaned: readonly CleanedCheckpoint[];
};

export const NO_COMPACTION: CompactionLimits = { pointOffset: 0, horizonOffset: 0, cleaned: [] };

/** Replaces the previous compaction limits once committed. */
export type CompactionEntry = ControlEntryBase & CompactionLimits & { readonly kind: 'compaction' };

export type ControlEntry = EpochStartEntry | LogStartEntry | VotersEntry | CompactionEntry;

export function positionAfterEntry(mark: ControlEntry): Position {
  return { offset: mark.at.offset, marks: mark.at.marks + 1 };
}

/** The fields of a compaction entry, in the order of both the state WAL and the peer protocol. */
export function compactionFields(entry: CompactionEntry): number[] {
  const { epoch, at, pointOffset, horizonOffset, cleaned } = entry;
  const checkpoints = cleaned.flatMap(({ offset, atMs }) => [offset, atMs]);
  return [epoch, at.offset, at.marks, pointOffset, horizonOffset, cleaned.length, ...checkpoints];
}

/** Reads {@link compactionFields}. The count is untrusted, so it stops when `source` runs out. */
export function readCompactionEntry(
  source: { readonly isFaulty: boolean },
  next: () => number,
): CompactionEntry {
  const [epoch, at] = [next(), { offset: next(), marks: next() }];
  const [pointOffset, horizonOffset] = [next(), next()];
  const cleaned: CleanedCheckpoint[] = [];
  for (let left = next(); left > 0 && !source.isFaulty; left--) {
    cleaned.push({ offset: next(), atMs: next() });
  }
  return { kind: 'compaction', epoch, at, pointOffset, horizonOffset, cleaned };
}
