/**
 * Runs a bounded number of background tasks for a shard's partitions, in the order of their
 * requests. A partition whose task failed is retried with exponential backoff. Shard thread.
 */
import type { Clock } from '../../base/clock.js';
import type { MonotonicMs } from '../../base/units.js';

export interface Task {
  /** `done` runs once unless the task is cancelled, possibly before this returns. */
  start(done: (isSuccess: boolean) => void): void;
  tick(): void;
  cancel(): void;
}

export type TaskQueueOptions<Owner> = {
  readonly clock: Clock;
  readonly runningMax: number;
  /** The delay after a first failure. */
  readonly backoffMs: number;
  /** Returns null if there is nothing to do. `failures` counts those since the last success. */
  readonly create: (owner: Owner, failures: number) => Task | null;
};

const BACKOFF_FACTOR_MAX = 32;

type Waiting = { readonly failures: number; readonly notBeforeMs: MonotonicMs };

export class TaskQueue<Owner> {
  readonly #options: TaskQueueOptions<Owner>;
  readonly #waiting = new Map<Owner, Waiting>();
  readonly #running = new Map<Owner, Task>();

  constructor(options: TaskQueueOptions<Owner>) {
    this.#options = options;
  }

  /** No effect if the owner's task is waiting or running. */
  request(owner: Owner): void {
    if (this.#waiting.has(owner) || this.#running.has(owner)) return;
    this.#waiting.set(owner, { failures: 0, notBeforeMs: Number.NEGATIVE_INFINITY });
  }

  remove(owner: Owner): void {
    this.#running.get(owner)?.cancel();
    this.#running.delete(owner);
    this.#waiting.delete(owner);
  }

  tick(nowMs: MonotonicMs): void {
    for (const task of this.#running.values()) task.tick();
    for (const [owner, { failures, notBeforeMs }] of this.#waiting) {
      if (this.#running.size >= this.#options.runningMax) return;
      if (nowMs <= notBeforeMs) continue;
      this.#waiting.delete(owner);
      const task = this.#options.create(owner, failures);
      if (task === null) continue;
      this.#running.set(owner, task);
      task.start((isSuccess) => this.#onDone(owner, isSuccess ? 0 : failures + 1));
    }
  }

  /** Queues the owner again also after a success, which may have left work. */
  #onDone(owner: Owner, failures: number): void {
    const { clock, backoffMs } = this.#options;
    const factor = failures === 0 ? 0 : Math.min(2 ** (failures - 1), BACKOFF_FACTOR_MAX);
    this.#running.delete(owner);
    this.#waiting.set(owner, { failures, notBeforeMs: clock.monotonicMs() + factor * backoffMs });
  }
}
