/** One timer for the periodic checks of all consumers of a thread. It stops when there are none. */
import type { ErrorBoundary } from '../../observability/error-boundary.js';

const INTERVAL_MS = 100;

export class SharedTicker {
  readonly #tasks: ErrorBoundary;
  readonly #listeners = new Set<() => void>();
  #isArmed = false;

  constructor(tasks: ErrorBoundary) {
    this.#tasks = tasks;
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
    this.#tasks.clock.wake(INTERVAL_MS, () => {
      for (const listener of this.#listeners) this.#tasks.run(listener);
      this.#arm();
    });
  }
}
