/**
 * Requests that wait for a watermark: produces and long polls. A waiter completes exactly once,
 * when the watermark reaches it, at its deadline, or on failure. Runs on the shard thread.
 */
import type { MonotonicMs, Offset } from '../base/units.js';

export type WaiterEnd = 'reached' | 'timed-out' | 'failed';

type Waiter = {
  /** Ends when the watermark is at or beyond this offset. */
  readonly target: Offset;
  readonly deadlineMs: MonotonicMs;
  readonly end: (how: WaiterEnd) => void;
  before: Waiter | null;
  next: Waiter | null;
  isWaiting: boolean;
};

/** A linked list, because nearly all waiters are added at the end and removed from the front. */
export class Waiters {
  /** Ascending by target. */
  #first: Waiter | null = null;
  #last: Waiter | null = null;
  #size = 0;
  /** Counts the calls of {@link fail}. */
  #failures = 0;

  get size(): number {
    return this.#size;
  }

  /** Returns a function that cancels without calling `end`. */
  add(target: Offset, deadlineMs: MonotonicMs, end: (how: WaiterEnd) => void): () => void {
    let before = this.#last;
    // Only long polls at older offsets walk back.
    while (before !== null && before.target > target) before = before.before;
    const next = before === null ? this.#first : before.next;
    const waiter: Waiter = { target, deadlineMs, end, before, next, isWaiting: true };
    if (before === null) this.#first = waiter;
    else before.next = waiter;
    if (next === null) this.#last = waiter;
    else next.before = waiter;
    this.#size++;
    return () => {
      this.#leave(waiter);
    };
  }

  /** Ends every waiter whose target is at or below the watermark. */
  advance(watermark: Offset): void {
    const failures = this.#failures;
    // A callback may fail the partition. This watermark does not apply to waiters added after that.
    while (this.#first !== null && failures === this.#failures) {
      if (this.#first.target > watermark) return;
      this.#end(this.#first, 'reached');
    }
  }

  /** Times out overdue waiters. Called on the shard's tick. */
  expire(nowMs: MonotonicMs): void {
    // Iterate over a copy, because callbacks may add or complete waiters.
    const late = this.#all().filter((waiter) => waiter.deadlineMs <= nowMs);
    for (const waiter of late) this.#end(waiter, 'timed-out');
  }

  /** Fails all waiters, after a loss of leadership or a truncation. */
  fail(): void {
    // Fast path: followers call this on every commit.
    if (this.#first === null) return;
    this.#failures++;
    for (const waiter of this.#all()) this.#end(waiter, 'failed');
  }

  #all(): Waiter[] {
    const all: Waiter[] = [];
    for (let waiter = this.#first; waiter !== null; waiter = waiter.next) all.push(waiter);
    return all;
  }

  #end(waiter: Waiter, how: WaiterEnd): void {
    if (this.#leave(waiter)) waiter.end(how);
  }

  /** Returns false if the waiter has already completed. */
  #leave(waiter: Waiter): boolean {
    if (!waiter.isWaiting) return false;
    waiter.isWaiting = false;
    const { before, next } = waiter;
    if (before === null) this.#first = next;
    else before.next = next;
    if (next === null) this.#last = before;
    else next.before = before;
    // A retained cancel function must not keep the rest of the list alive.
    waiter.before = null;
    waiter.next = null;
    this.#size--;
    return true;
  }
}
