/**
 * Measures how long a queue of disk operations has made no progress. It counts its owner's ticks
 * instead of time, so a paused process is not mistaken for a hung disk. Pure.
 */
export class IoWatchdog {
  #pending = 0;
  #stalledTicks = 0;

  started(): void {
    this.#pending++;
  }

  completed(): void {
    this.#pending--;
    this.#stalledTicks = 0;
  }

  /** Returns for how many ticks operations have been pending without any completing. */
  tick(): number {
    if (this.#pending > 0) this.#stalledTicks++;
    return this.#stalledTicks;
  }
}
