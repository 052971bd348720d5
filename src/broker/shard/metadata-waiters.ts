/**
 * Lets requests wait, with a timeout, for a change of cluster metadata. All changes of one event
 * loop iteration cause a single wake-up. Any thread.
 */
import type { TimerClock } from '../../base/clock.js';

export class MetadataWaiters {
  readonly #clock: TimerClock;
  #waiting = new Set<() => void>();
  #isScheduled = false;

  constructor(clock: TimerClock) {
    this.#clock = clock;
  }

  /** Calls `then` once, after the next change or after `msMax`. */
  next(msMax: number, then: () => void): void {
    const wake = (): void => {
      cancelTimer();
      this.#waiting.delete(wake);
      then();
    };
    const cancelTimer = this.#clock.after(msMax, wake);
    this.#waiting.add(wake);
  }

  /** Something about topics, brokers or leaders has changed. */
  notify(): void {
    if (this.#isScheduled || this.#waiting.size === 0) return;
    this.#isScheduled = true;
    this.#clock.soon(() => {
      this.#isScheduled = false;
      const waiting = this.#waiting;
      // A callback that waits again waits for the next change.
      this.#waiting = new Set();
      for (const wake of waiting) wake();
    });
  }
}
