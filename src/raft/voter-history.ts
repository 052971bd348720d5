/**
 * The voters entries of a log, in order. The latest is in effect, committed or not; truncating it
 * restores the previous one. Of the entries below the log start, at least the last is kept.
 */
import { assert } from '../base/assert.js';
import type { VotersEntry } from '../base/control-entry.js';
import { comparePositions, type Position } from '../base/position.js';

export class VoterHistory {
  #entries: readonly VotersEntry[];

  constructor(entries: readonly VotersEntry[]) {
    this.#entries = entries;
  }

  /** Null while the initial voters apply. */
  get newest(): VotersEntry | null {
    return this.#entries.at(-1) ?? null;
  }

  append(entry: VotersEntry): void {
    const { newest } = this;
    assert(
      newest === null || comparePositions(newest.at, entry.at) < 0,
      'voters entries are in log order',
      { entry },
    );
    assert(entry.voters.length > 0, 'a group has voters', { entry });
    this.#entries = [...this.#entries, entry];
  }

  /** Removes the entries at or after `position`. */
  truncateTo(position: Position): void {
    this.#entries = this.#entries.filter(({ at }) => comparePositions(at, position) < 0);
  }

  /** The entry to include in a snapshot that ends at `position`. */
  below(position: Position): VotersEntry | null {
    return this.#entries.findLast(({ at }) => comparePositions(at, position) < 0) ?? null;
  }
}
