/**
 * Wakes those who wait for this shard to hear something new of the cluster: what came in one turn
 * of the loop wakes them once, and who heard nothing in time is woken, too. Shard thread.
 */
import type { AlarmClock } from '../../base/clock.js';

export class ClusterNews {
  readonly #clock: AlarmClock;
  #waiting = new Set<() => void>();
  #isTelling = false;

  constructor(clock: AlarmClock) {
    this.#clock = clock;
  }

  /** Calls `then` once, after the next news or after `msMax`. */
  next(msMax: number, then: () => void): void {
    const wake = (): void => {
      callOff();
      this.#waiting.delete(wake);
      then();
    };
    const callOff = this.#clock.after(msMax, wake);
    this.#waiting.add(wake);
  }

  /** Something about topics, brokers or leaders has changed. */
  tell(): void {
    if (this.#isTelling || this.#waiting.size === 0) return;
    this.#isTelling = true;
    this.#clock.soon(() => {
      this.#isTelling = false;
      const waiting = this.#waiting;
      // Who waits again waits for other news.
      this.#waiting = new Set();
      for (const wake of waiting) wake();
    });
  }
}
