/** One timer for the periodic checks of all consumers of a thread. It stops when there are none. */
import type { TimerClock } from '../../base/clock.js';

const INTERVAL_MS = 100;

export class SharedTicker {
  readonly #clock: TimerClock;
  readonly #listeners = new Set<() => void>();
  #isArmed = false;

  constructor(clock: TimerClock) {
    this.#clock = clock;
  }

  /** No effect if the listener has already been added. */
  add(listener: () => void): void {
    this.#listeners.add(listener);
    if (!this.#isArmed) this.#arm();
  }

  delete(listener: () => void): void {
    this.#listeners.delete(listener);
  }

  #arm(): void {
    this.#isArmed = this.#listeners.size > 0;
    if (!this.#isArmed) return;
    this.#clock.wake(INTERVAL_MS, () => {
      for (const listener of this.#listeners) listener();
      this.#arm();
    });
  }
}
