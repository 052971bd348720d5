/**
 * The core's view of its log: positions and epoch history, without the data. Changes are queued as
 * {@link LogWrite} for the driver, so positions run ahead of the disk; `synced` marks what is
 * durable.
 *
 * Invariant: `start <= commit <= matched <= end` and `synced <= end`.
 */
import { assert } from '../base/assert.js';
import { type ControlEntry, positionAfterEntry, type VotersEntry } from '../base/control-entry.js';
import {
  comparePositions,
  type EpochEntry,
  formatPosition,
  isSamePosition,
  maxPosition,
  minPosition,
  ORIGIN,
  type Position,
} from '../base/position.js';
import type { LeaderEpoch } from '../base/units.js';
import { EpochHistory } from './epoch-history.js';
import {
  EPOCH_NONE,
  type Rejection,
  type Slice,
  sliceEnd,
  sliceEpoch,
  sliceStart,
} from './messages.js';
import type { RaftConfig } from './raft-config.js';
import type { LogWrite, SyncToken } from './ready.js';
import { VoterHistory } from './voter-history.js';

/** The state before a snapshot, kept for rollback in case the disk is full. */
type Replaced = {
  readonly by: Position;
  readonly start: Position;
  readonly end: Position;
  readonly commit: Position;
  readonly reportedCommit: Position;
  readonly epochs: EpochHistory;
  readonly voters: VoterHistory;
};

/** The log metadata that comes with a snapshot. */
type LogReset = {
  readonly to: Position;
  readonly epochs: readonly EpochEntry[];
  readonly voters: VotersEntry | null;
};

export class RaftLog {
  #start: Position;
  #end: Position;
  #synced: Position = ORIGIN;
  #commit: Position;
  /** The commit position last reported to the driver. */
  #reportedCommit: Position;
  #matched: Position;
  #epochs: EpochHistory;
  #voters: VoterHistory;
  #writes: LogWrite[] = [];
  #replaced: Replaced | null = null;
  /** Incremented on truncation or reset, which invalidates the positions of earlier sync tokens. */
  #generation = 0;
  #walSequence = 0;
  #walSynced = 0;
  #requested: SyncToken | null = null;

  constructor({ start, end, epochs, voters }: RaftConfig['log']) {
    assert(comparePositions(start, end) <= 0, 'a log starts before it ends', { start, end });
    this.#start = start;
    this.#end = end;
    // Until a leader reports more, only entries below the log start are known to be committed.
    this.#commit = start;
    this.#reportedCommit = start;
    this.#matched = start;
    this.#epochs = new EpochHistory(epochs);
    this.#voters = new VoterHistory(voters);
  }

  get start(): Position {
    return this.#start;
  }

  get end(): Position {
    return this.#end;
  }

  /** Everything below is durable here. */
  get synced(): Position {
    return this.#synced;
  }

  /** Everything below is on a quorum and is never truncated (R10). */
  get commit(): Position {
    return this.#commit;
  }

  /** Everything below is the same as in the log of the leader of this term. */
  get matched(): Position {
    return this.#matched;
  }

  get epochs(): EpochHistory {
    return this.#epochs;
  }

  get voters(): VoterHistory {
    return this.#voters;
  }

  get lastEpoch(): LeaderEpoch {
    return this.#epochs.lastEpoch;
  }

  get hasWrites(): boolean {
    return this.#writes.length > 0;
  }

  /** The sequence number of the latest change that needs a state WAL sync. */
  get walSequence(): number {
    return this.#walSequence;
  }

  /** Numbers up to this one are durable. */
  get walSynced(): number {
    return this.#walSynced;
  }

  /** True when a log ending with (`epoch`, `end`) holds at least as much as this one (§5.4.1). */
  isAtMost(epoch: LeaderEpoch, end: Position): boolean {
    if (epoch !== this.lastEpoch) return epoch > this.lastEpoch;
    return comparePositions(end, this.#end) >= 0;
  }

  /** Records that this leader appended a batch of `records` records. */
  proposeBatch(records: number): void {
    assert(Number.isSafeInteger(records) && records > 0, 'a batch takes offsets', { records });
    assert(this.#writes.length === 0, 'earlier writes reached the log first');
    this.#end = { offset: this.#end.offset + records, marks: this.#end.marks };
  }

  /** Appends a control entry and queues its write. */
  appendControlEntry(mark: ControlEntry): void {
    assert(isSamePosition(mark.at, this.#end), 'a control entry is appended at the log end', {
      at: mark.at,
    });
    if (mark.kind === 'epoch-start') this.#epochs.append({ epoch: mark.epoch, start: mark.at });
    else assert(mark.epoch === this.lastEpoch, 'a control entry has the last epoch', { mark });
    if (mark.kind === 'voters') this.#voters.append(mark);
    this.#end = positionAfterEntry(mark);
    this.#writes.push({ kind: 'mark', mark });
    this.#walSequence++;
  }

  /** After a leader change, only committed entries are known to match. */
  resetMatched(): void {
    this.#matched = this.#commit;
  }

  /** Log matching: is there an entry of `epoch` that ends at `position`? */
  hasEntryAt(epoch: LeaderEpoch, position: Position): boolean {
    if (comparePositions(position, this.#commit) <= 0) return true;
    if (comparePositions(position, this.#end) > 0) return false;
    return this.#epochs.epochEndingAt(position) === epoch;
  }

  /** Builds the rejection of a probe, with a hint that lets the leader skip whole epochs. */
  rejectionOf(epoch: LeaderEpoch, position: Position): Rejection {
    const own = this.#epochs.largestAtMost(epoch);
    const end = own === EPOCH_NONE ? this.#commit : this.#epochs.endOf(own, this.#end);
    return { position, epoch: own, end };
  }

  /**
   * Accepts slices after a matching position: skips existing entries, truncates conflicts and
   * queues the rest. Only an entry of a different epoch causes truncation; a shorter message never
   * does.
   */
  accept(prev: Position, slices: readonly Slice[]): void {
    assert(comparePositions(prev, this.#end) <= 0, 'slices follow the log', { prev });
    for (const [index, slice] of slices.entries()) this.#acceptSlice(slice, index);
    const last = slices.at(-1);
    const reached = last === undefined ? prev : sliceEnd(last);
    assert(comparePositions(reached, this.#end) <= 0, 'what was accepted is in the log');
    this.#matched = maxPosition(this.#matched, reached);
  }

  #acceptSlice(slice: Slice, index: number): void {
    const to = sliceEnd(slice);
    const start = sliceStart(slice);
    if (comparePositions(start, this.#commit) < 0) this.#checkCommitted(slice, start);
    if (comparePositions(to, this.#commit) <= 0) return;
    let from = maxPosition(start, this.#commit);
    if (comparePositions(from, this.#end) < 0) {
      from = this.#sharedEnd(slice, from);
      if (isSamePosition(from, to)) return;
      if (comparePositions(from, this.#end) < 0) this.#truncateTo(from);
    }
    if (slice.kind === 'mark') {
      this.appendControlEntry(slice.mark);
      return;
    }
    assert(isSamePosition(from, this.#end), 'batches follow the log', { from, end: this.#end });
    assert(slice.epoch === this.lastEpoch, 'batches are of the last epoch', { slice });
    this.#writes.push({ kind: 'batches', slice, index, from });
    this.#end = to;
  }

  /** Asserts that the leader agrees with the committed entries that are still in this log. */
  #checkCommitted(slice: Slice, start: Position): void {
    if (comparePositions(start, this.#start) < 0) return;
    const own = this.#epochs.epochStartingAt(start);
    assert(own === sliceEpoch(slice), 'committed entries are never truncated (R10)', {
      at: formatPosition(start),
      epoch: sliceEpoch(slice),
      own,
      commit: formatPosition(this.#commit),
    });
  }

  /** How far this log holds the entries of `slice`, from `from` on (which both logs share). */
  #sharedEnd(slice: Slice, from: Position): Position {
    const epoch = sliceEpoch(slice);
    if (this.#epochs.epochStartingAt(from) !== epoch) return from;
    return minPosition(sliceEnd(slice), this.#epochs.endOf(epoch, this.#end));
  }

  #truncateTo(to: Position): void {
    assert(comparePositions(to, this.#commit) >= 0, 'committed entries are never truncated (R10)', {
      to: formatPosition(to),
      commit: formatPosition(this.#commit),
    });
    assert(comparePositions(to, this.#matched) >= 0, 'matched entries are never truncated', {
      to: formatPosition(to),
      matched: formatPosition(this.#matched),
    });
    this.#epochs.truncateTo(to);
    this.#voters.truncateTo(to);
    this.#end = to;
    this.#synced = minPosition(this.#synced, to);
    this.#generation++;
    this.#walSequence++;
    this.#writes.push({ kind: 'truncate', to });
  }

  /** Replaces everything by a snapshot that ends at `to`. */
  reset({ to, epochs, voters }: LogReset, state: Uint8Array | null): void {
    assert(comparePositions(to, this.#commit) > 0, 'a snapshot is ahead of the commit position', {
      to,
    });
    this.#rememberReplaced(to);
    this.#epochs = new EpochHistory(epochs);
    this.#voters = new VoterHistory(voters === null ? [] : [voters]);
    this.#start = to;
    this.#end = to;
    this.#commit = to;
    this.#reportedCommit = to;
    this.#matched = to;
    this.#synced = ORIGIN;
    this.#generation++;
    this.#walSequence++;
    this.#writes.push({ kind: 'reset', to, epochs, voters, state });
  }

  #rememberReplaced(by: Position): void {
    const isRepeated = this.#writes.some(({ kind }) => kind === 'reset');
    // The snapshot supersedes all pending writes, including an earlier snapshot.
    this.#writes = [];
    if (this.#replaced !== null && isRepeated) this.#replaced = { ...this.#replaced, by };
    else {
      this.#replaced = {
        by,
        start: this.#start,
        end: this.#end,
        commit: this.#commit,
        reportedCommit: this.#reportedCommit,
        epochs: this.#epochs,
        voters: this.#voters,
      };
    }
  }

  /** Rolls back to the range that is on disk after a failed write. */
  rollBackTo(start: Position, end: Position): void {
    this.#maybeUndoReset(start);
    assert(comparePositions(end, this.#end) <= 0, 'a failed write adds nothing', { end });
    assert(comparePositions(end, this.#reportedCommit) >= 0, 'applied entries were written', {
      end,
    });
    this.#epochs.truncateTo(end);
    this.#voters.truncateTo(end);
    this.#end = end;
    this.#commit = minPosition(this.#commit, end);
    this.#matched = minPosition(this.#matched, end);
    this.#synced = minPosition(this.#synced, end);
    this.#generation++;
    this.#writes = [];
  }

  /** Restores the previous state if a snapshot could not be written. */
  #maybeUndoReset(start: Position): void {
    const before = this.#replaced;
    if (before === null || comparePositions(start, before.by) >= 0) return;
    this.#replaced = null;
    this.#epochs = before.epochs;
    this.#voters = before.voters;
    this.#start = before.start;
    this.#end = before.end;
    this.#commit = before.commit;
    this.#reportedCommit = before.reportedCommit;
    this.#matched = before.commit;
  }

  /** The driver moved the log's start (a committed decision). */
  setStart(start: Position): void {
    assert(comparePositions(start, this.#start) >= 0, 'a log start never goes back', {
      from: this.#start,
      to: start,
    });
    assert(comparePositions(start, this.#commit) <= 0, 'a log start is committed', {
      start,
      commit: this.#commit,
    });
    this.#start = start;
  }

  /** Returns whether the commit position moved. */
  commitTo(position: Position): boolean {
    if (comparePositions(position, this.#commit) <= 0) return false;
    assert(comparePositions(position, this.#end) <= 0, 'commit <= end', {
      commit: position,
      end: this.#end,
    });
    this.#commit = position;
    this.#matched = maxPosition(this.#matched, position);
    return true;
  }

  /** Registers a state WAL change outside the log: the term, vote or recovering flag. */
  noteWalChange(): number {
    return ++this.#walSequence;
  }

  /** Returns whether anything became durable that was not before. */
  onSynced(token: SyncToken): boolean {
    assert(token.walSequence <= this.#walSequence, 'a token was handed out');
    const hasWalAdvanced = token.walSequence > this.#walSynced;
    if (hasWalAdvanced) this.#walSynced = token.walSequence;
    if (token.generation !== this.#generation) return hasWalAdvanced;
    assert(comparePositions(token.position, this.#end) <= 0, 'synced <= end', { token });
    if (comparePositions(token.position, this.#synced) <= 0) return hasWalAdvanced;
    this.#synced = token.position;
    return true;
  }

  /** The commit position when it moved since the last call. */
  takeCommit(): Position | null {
    if (isSamePosition(this.#reportedCommit, this.#commit)) return null;
    assert(comparePositions(this.#reportedCommit, this.#commit) < 0, 'commit never goes back', {
      from: this.#reportedCommit,
      to: this.#commit,
    });
    this.#reportedCommit = this.#commit;
    return this.#commit;
  }

  takeWrites(): readonly LogWrite[] {
    const writes = this.#writes;
    if (writes.length > 0) this.#writes = [];
    // Earlier writes succeeded, or the driver would have reported the failure.
    else this.#replaced = null;
    return writes;
  }

  /** Whether any of the take methods would return something. */
  get hasWork(): boolean {
    return (
      this.#writes.length > 0 ||
      this.#isSyncWanted ||
      !isSamePosition(this.#reportedCommit, this.#commit)
    );
  }

  get #isSyncWanted(): boolean {
    const asked = this.#requested;
    if (asked === null) return this.#walSequence > 0 || !isSamePosition(this.#end, ORIGIN);
    return (
      asked.generation !== this.#generation ||
      asked.walSequence !== this.#walSequence ||
      !isSamePosition(asked.position, this.#end)
    );
  }

  /** Returns a token for all changes since the last one; null if there are none. */
  takeSync(): SyncToken | null {
    if (!this.#isSyncWanted) return null;
    this.#requested = {
      position: this.#end,
      generation: this.#generation,
      walSequence: this.#walSequence,
      // The first sync includes the WAL, because recovered state may be only in the page cache.
      needsWal: this.#requested === null || this.#walSequence > this.#walSynced,
    };
    return this.#requested;
  }
}
