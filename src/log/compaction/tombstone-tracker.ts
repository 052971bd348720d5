/** Decides which tombstones and markers a job removes, and records those that remain. Pure. */
import type { Offset } from '../../base/units.js';
import type { CleanJob } from './clean-job.js';
import type { TombstoneRange } from './cleaner-state.js';

const RANGES_MAX = 32;

type Job = Pick<CleanJob, 'state' | 'horizonOffset' | 'nowMs' | 'deleteRetentionMs'>;
type Range = { -readonly [Name in keyof TombstoneRange]: TombstoneRange[Name] };

export class TombstoneTracker {
  readonly #job: Job;
  readonly #remaining: Range[] = [];

  constructor(job: Job) {
    this.#job = job;
  }

  /** Whether the tombstone or marker stays. Offsets must ascend. */
  retain(offset: Offset): boolean {
    const { state, horizonOffset, nowMs, deleteRetentionMs } = this.#job;
    // A marker that has just lost its records may lie between ranges. The next one is no older.
    const cleanedMs =
      state.tombstones.find((range) => offset < range.endOffset)?.cleanedMs ?? nowMs;
    const isCleaned = offset < Math.min(horizonOffset, state.cleanedOffset);
    if (isCleaned && nowMs - cleanedMs >= deleteRetentionMs) return false;
    const last = this.#remaining.at(-1);
    if (last?.cleanedMs === cleanedMs) last.endOffset = offset + 1;
    else this.#remaining.push({ firstOffset: offset, endOffset: offset + 1, cleanedMs });
    return true;
  }

  /** A job adds at most one range, so one merge keeps the bound. Merging only delays removal. */
  finish(): TombstoneRange[] {
    const ranges = this.#remaining;
    if (ranges.length <= RANGES_MAX) return ranges;
    // A range covers the time since its predecessor. Merge the two that cover the least together.
    const spans = ranges
      .slice(2)
      .map(({ cleanedMs }, i) => cleanedMs - (ranges[i] as Range).cleanedMs);
    const at = 1 + spans.indexOf(Math.min(...spans));
    const [older, newer] = ranges.slice(at) as [Range, Range];
    const cleanedMs = Math.max(older.cleanedMs, newer.cleanedMs);
    ranges.splice(at, 2, { firstOffset: older.firstOffset, endOffset: newer.endOffset, cleanedMs });
    return ranges;
  }
}
