/**
 * Shares a thread among the filters and routing that its clients cause. Work runs at once while
 * this turn of the event loop has budget. The rest waits in a queue with a budget of its own, so no
 * number of costly clients holds up the loop, and cheap work is not queued behind them.
 */
import type { TimerClock } from '../base/clock.js';
import { TURN_STEPS, type WorkBudget } from '../base/work-budget.js';
import { readStepsOf } from '../delivery/attributes.js';
import type { Verdict } from '../delivery/filter/evaluation.js';
import type { RecordHeader } from '../records/record-writer.js';
import { perThread } from './per-thread.js';

/** Up to this length, and this product of it and the headers' size, a test takes microseconds. */
const CHEAP_LENGTH_MAX = 256;
const CHEAP_PRODUCT_MAX = 1 << 17;
const HEADER_OVERHEAD_BYTES = 16;

/** Returns null if it needs another turn. */
type Job<T> = (budget: WorkBudget) => T | null;

export const turnsOf = perThread(({ clock }) => new Turns(clock));

export class Turns {
  readonly #clock: Pick<TimerClock, 'soon'>;
  readonly #immediate: WorkBudget = { left: TURN_STEPS };
  /** Each returns whether it has finished. */
  readonly #queue = new Set<(budget: WorkBudget) => boolean>();
  #isScheduled = false;

  constructor(clock: Pick<TimerClock, 'soon'>) {
    this.#clock = clock;
  }

  /** Repeats the job until it has a result. Returns a promise only if that takes another turn. */
  run<T>(job: Job<T>): T | Promise<T> {
    if (this.#immediate.left <= 0) return this.#enqueue(job);
    try {
      return job(this.#immediate) ?? this.#enqueue(job);
    } finally {
      if (this.#immediate.left <= 0) this.#schedule();
    }
  }

  /**
   * Runs a filter with an expression of this length on a record with these headers. A test that is
   * cancelled while it waits ends as false.
   */
  decide(
    expressionLength: number,
    headers: readonly RecordHeader[],
    test: (budget: WorkBudget) => Verdict,
    isCancelled: () => boolean,
  ): boolean | Promise<boolean> {
    const isCheap =
      expressionLength <= CHEAP_LENGTH_MAX &&
      isWithin(headers, CHEAP_PRODUCT_MAX / expressionLength);
    const verdict = isCheap ? test({ left: TURN_STEPS }) : null;
    if (verdict !== null) return verdict;
    return this.run((budget) => {
      if (budget !== this.#immediate && isCancelled()) return false;
      budget.left -= readStepsOf(headers);
      return test(budget);
    });
  }

  #enqueue<T>(job: Job<T>): Promise<T> {
    this.#schedule();
    return new Promise((resolve, reject) => {
      this.#queue.add((budget) => {
        try {
          const result = job(budget);
          if (result === null) return false;
          resolve(result);
        } catch (error) {
          reject(error);
        }
        return true;
      });
    });
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.soon(() => this.#turn());
  }

  #turn(): void {
    this.#isScheduled = false;
    this.#immediate.left = TURN_STEPS;
    const budget = { left: TURN_STEPS };
    for (const job of this.#queue) {
      if (budget.left <= 0) return this.#schedule();
      this.#queue.delete(job);
      if (!job(budget)) this.#queue.add(job);
    }
  }
}

function isWithin(headers: readonly RecordHeader[], bytesMax: number): boolean {
  let bytes = HEADER_OVERHEAD_BYTES;
  for (const { key, value } of headers) {
    bytes += HEADER_OVERHEAD_BYTES + key.length + (value?.length ?? 0);
    if (bytes > bytesMax) return false;
  }
  return bytes <= bytesMax;
}
