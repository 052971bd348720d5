/**
 * A token bucket that throttles replication to new replicas, shared by the leaders of a shard.
 * Newly produced bytes are added to the budget, or a busy partition would never catch up. Voters
 * are not throttled. Shard thread.
 */
import type { Clock } from '../base/clock.js';
import type { MonotonicMs } from '../base/units.js';

/** Unused budget accumulates for at most this long. */
const KEPT_MS = 100;

export class ReplicationThrottle {
  readonly #clock: Clock;
  readonly #bytesPerMs: number;
  #refilledAtMs: MonotonicMs;
  /** Negative after an append that exceeded the remaining budget. */
  #bytesLeft = 0;

  /** `bytesPerSecond` is this shard's share of replica.move.bytes.per.second. */
  constructor(clock: Clock, bytesPerSecond: number) {
    this.#clock = clock;
    this.#bytesPerMs = bytesPerSecond / 1_000;
    this.#refilledAtMs = clock.monotonicMs();
  }

  get isSpent(): boolean {
    const nowMs = this.#clock.monotonicMs();
    const bytesMax = Math.max(this.#bytesLeft, KEPT_MS * this.#bytesPerMs);
    const refill = (nowMs - this.#refilledAtMs) * this.#bytesPerMs;
    this.#bytesLeft = Math.min(this.#bytesLeft + refill, bytesMax);
    this.#refilledAtMs = nowMs;
    return this.#bytesLeft <= 0;
  }

  spend(bytes: number): void {
    this.#bytesLeft -= bytes;
  }

  /** Adds the bytes produced to a partition that is being copied. */
  grow(bytes: number): void {
    this.#bytesLeft += bytes;
  }
}
