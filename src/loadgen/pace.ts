/**
 * The schedule of an open-loop load: request n is due at `n / rate`, regardless of earlier
 * responses, and lanes take requests round-robin. Due times are computed, so a backlog uses no
 * memory.
 */

/** Timers can fire this late, so the last part of each wait polls the clock. */
const TIMER_SLACK_MS = 2;

export class Pace {
  readonly #intervalMs: number;
  readonly #lanes: number;
  #startMs = Infinity;
  /** Requests due so far, across all lanes. */
  #due = 0;
  #isStopped = false;
  #onDue: (lane: number) => void = () => undefined;

  constructor(requestsPerSecond: number, lanes: number) {
    this.#intervalMs = 1e3 / requestsPerSecond;
    this.#lanes = lanes;
  }

  /** Calls `onDue` with the lane of each request when it becomes due. */
  start(onDue: (lane: number) => void): void {
    this.#startMs = performance.now();
    this.#onDue = onDue;
    this.#tick();
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** When the lane's request with this number (from 0) is due. */
  dueMs(lane: number, request: number): number {
    return this.#startMs + (request * this.#lanes + lane) * this.#intervalMs;
  }

  #tick(): void {
    const nowMs = performance.now();
    while (!this.#isStopped && this.#nextMs() <= nowMs) {
      const lane = this.#due % this.#lanes;
      this.#due += 1;
      this.#onDue(lane);
    }
    if (this.#isStopped) return;
    const waitMs = this.#nextMs() - performance.now();
    if (waitMs > TIMER_SLACK_MS) setTimeout(() => this.#tick(), waitMs - TIMER_SLACK_MS);
    else setImmediate(() => this.#tick());
  }

  #nextMs(): number {
    return this.#startMs + this.#due * this.#intervalMs;
  }
}
