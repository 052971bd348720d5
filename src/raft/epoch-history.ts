/**
 * Maps log ranges to the leader epochs that wrote them, so log matching never reads a batch. Each
 * epoch begins at its epoch-start control entry (m). Epochs below the log start may be missing.
 *
 *     epochs   |1        |3     |4          |
 *     entries  m b b b b m b b  m b b b b b   log end
 *
 * Invariant: epochs and start positions both increase strictly.
 */
import { assert } from '../base/assert.js';
import { comparePositions, type EpochEntry, minPosition, type Position } from '../base/position.js';
import type { LeaderEpoch } from '../base/units.js';
import { EPOCH_NONE } from './messages.js';

export class EpochHistory {
  #entries: EpochEntry[];

  constructor(entries: readonly EpochEntry[]) {
    this.#entries = [...entries];
    for (let i = 1; i < entries.length; i++) {
      assertIncreasing(entries[i - 1] as EpochEntry, entries[i] as EpochEntry);
    }
  }

  get entries(): readonly EpochEntry[] {
    return this.#entries;
  }

  /** Epoch of the last entry of the log. */
  get lastEpoch(): LeaderEpoch {
    return this.#entries.at(-1)?.epoch ?? EPOCH_NONE;
  }

  /** Epoch of the entry that ends at `position`. */
  epochEndingAt(position: Position): LeaderEpoch {
    const index = this.#lastIndex((entry) => comparePositions(entry.start, position) < 0);
    return this.#entries[index]?.epoch ?? EPOCH_NONE;
  }

  /** Epoch of the entry that begins at `position`. */
  epochStartingAt(position: Position): LeaderEpoch {
    const index = this.#lastIndex((entry) => comparePositions(entry.start, position) <= 0);
    return this.#entries[index]?.epoch ?? EPOCH_NONE;
  }

  /** The largest epoch that is at most `epoch`. */
  largestAtMost(epoch: LeaderEpoch): LeaderEpoch {
    const index = this.#lastIndex((entry) => entry.epoch <= epoch);
    return this.#entries[index]?.epoch ?? EPOCH_NONE;
  }

  /** Where the entries of `epoch` end in a log that ends at `logEnd`; `epoch` must be known. */
  endOf(epoch: LeaderEpoch, logEnd: Position): Position {
    const index = this.#lastIndex((entry) => entry.epoch <= epoch);
    assert(this.#entries[index]?.epoch === epoch, 'epoch is not in the history', { epoch });
    return this.#entries[index + 1]?.start ?? logEnd;
  }

  /** The entries that start below `position`. */
  below(position: Position): EpochEntry[] {
    return this.#entries.filter((entry) => comparePositions(entry.start, position) < 0);
  }

  append(entry: EpochEntry): void {
    const last = this.#entries.at(-1);
    if (last !== undefined) assertIncreasing(last, entry);
    // concat allocates the exact length; push would reserve 16 more slots.
    this.#entries = this.#entries.concat(entry);
  }

  /** Removes epochs that start at or after `position`. */
  truncateTo(position: Position): void {
    while (true) {
      const last = this.#entries.at(-1);
      if (last === undefined || comparePositions(last.start, position) < 0) return;
      this.#entries.pop();
    }
  }

  /**
   * The last position at which this log, ending at `logEnd`, may agree with a follower's log in
   * which `epoch` ends at `end`. Null if this history has no epoch that low, so a snapshot is
   * needed.
   */
  lastCommonPosition(epoch: LeaderEpoch, end: Position, logEnd: Position): Position | null {
    const own = this.largestAtMost(epoch);
    if (own === EPOCH_NONE) return null;
    const ownEnd = this.endOf(own, logEnd);
    return own === epoch ? minPosition(ownEnd, end) : ownEnd;
  }

  #lastIndex(isWanted: (entry: EpochEntry) => boolean): number {
    // Search backwards: nearly all lookups are for recent epochs.
    let index = this.#entries.length - 1;
    while (index >= 0 && !isWanted(this.#entries[index] as EpochEntry)) index--;
    return index;
  }
}

function assertIncreasing(before: EpochEntry, after: EpochEntry): void {
  assert(after.epoch > before.epoch, 'epochs increase', {
    before: before.epoch,
    after: after.epoch,
  });
  assert(comparePositions(before.start, after.start) < 0, 'epoch starts increase', {
    before: before.start,
    after: after.start,
  });
}
