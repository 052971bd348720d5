/**
 * Notices that the process stood still: each turn looks at the monotonic clock first, before any
 * message is worked on. A ticking thread looks at least every tick. Owner's thread.
 */
import type { MonotonicMs } from '../base/units.js';

export class GapDetector {
  readonly #gapMs: number;
  #lastMs: MonotonicMs;
  /** Time between the last two calls of {@link look}. */
  elapsedMs = 0;

  /** `gapMs`: the shortest election timeout; a longer silence is a gap. */
  constructor(gapMs: number, nowMs: MonotonicMs) {
    this.#gapMs = gapMs;
    this.#lastMs = nowMs;
  }

  /** True when more than the gap has passed since the last call. */
  look(nowMs: MonotonicMs): boolean {
    this.elapsedMs = nowMs - this.#lastMs;
    this.#lastMs = nowMs;
    return this.elapsedMs > this.#gapMs;
  }
}
