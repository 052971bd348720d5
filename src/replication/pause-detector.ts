/**
 * Detects that the process was paused. Each loop iteration checks the monotonic clock before it
 * handles a message, and there is at least one iteration per tick.
 */
import type { MonotonicMs } from '../base/units.js';

export class PauseDetector {
  readonly #thresholdMs: number;
  #lastMs: MonotonicMs;
  /** Time between the last two calls of {@link check}. */
  elapsedMs = 0;

  /** The threshold is the minimum election timeout. */
  constructor(thresholdMs: number, nowMs: MonotonicMs) {
    this.#thresholdMs = thresholdMs;
    this.#lastMs = nowMs;
  }

  /** Returns true if more than the threshold has passed since the last call. */
  check(nowMs: MonotonicMs): boolean {
    this.elapsedMs = nowMs - this.#lastMs;
    this.#lastMs = nowMs;
    return this.elapsedMs > this.#thresholdMs;
  }
}
