/**
 * Control entries: log entries that take no offset. They are replicated, synced and committed like
 * batches, but stored in the state WAL and checkpoints instead of segments, so clients see no gaps
 * in offsets.
 */
import type { VoterId } from './partition-key.js';
import type { Position } from './position.js';
import type { LeaderEpoch, Offset } from './units.js';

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

export type ControlEntry = EpochStartEntry | LogStartEntry | VotersEntry;

export function positionAfterEntry(mark: ControlEntry): Position {
  return { offset: mark.at.offset, marks: mark.at.marks + 1 };
}
