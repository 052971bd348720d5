/**
 * Delays the first rebalance of an empty group by `group.initial.rebalance.delay.ms` (KIP-134). The
 * delay repeats while new members arrive, up to the rebalance timeout. Pure.
 */

export class InitialDelay {
  #delayMs = 0;
  #restMs = 0;
  #hasNewcomer = false;

  /** Returns the first delay. */
  begin(delayMs: number, rebalanceTimeoutMs: number): number {
    this.#delayMs = delayMs;
    this.#restMs = Math.max(rebalanceTimeoutMs - delayMs, 0);
    this.#hasNewcomer = false;
    return delayMs;
  }

  noteNewMember(): void {
    this.#hasNewcomer = true;
  }

  /** Returns the next delay, or null if the join phase should complete. */
  next(delayMs: number): number | null {
    if (!this.#hasNewcomer || this.#restMs === 0) return null;
    const nextMs = Math.min(delayMs, this.#restMs);
    this.#restMs = Math.max(this.#restMs - this.#delayMs, 0);
    this.#delayMs = nextMs;
    this.#hasNewcomer = false;
    return nextMs;
  }
}
