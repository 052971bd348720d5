/**
 * The voters entries of a log, in order. The latest is in effect, committed or not; truncating it
 * restores the previous one. Of the entries below the log start, at least the last is kept.
 */
import { assert } from '../base/assert.js';
import type { VotersMark } from '../base/mark.js';
import { comparePositions, type Position } from '../base/position.js';

export class VoterHistory {
  #marks: readonly VotersMark[];

  constructor(marks: readonly VotersMark[]) {
    this.#marks = marks;
  }

  /** Null while the initial voters apply. */
  get newest(): VotersMark | null {
    return this.#marks.at(-1) ?? null;
  }

  append(mark: VotersMark): void {
    const { newest } = this;
    assert(newest === null || comparePositions(newest.at, mark.at) < 0, 'voters entries are in log order', { mark });
    assert(mark.voters.length > 0, 'a group has voters', { mark });
    this.#marks = [...this.#marks, mark];
  }

  /** Removes the entries at or after `position`. */
  truncateTo(position: Position): void {
    this.#marks = this.#marks.filter(({ at }) => comparePositions(at, position) < 0);
  }

  /** The entry to include in a snapshot that ends at `position`. */
  below(position: Position): VotersMark | null {
    return this.#marks.findLast(({ at }) => comparePositions(at, position) < 0) ?? null;
  }
}
