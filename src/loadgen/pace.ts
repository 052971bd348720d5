/**
 * An open loop's clock: request n is due at `n / rate`, whatever became of those before it, and
 * they are dealt out over the lanes by turns. Nothing is stored for requests that wait: when one
 * was due is arithmetic.
 */

/** A timer may be late by this much; the rest of the wait is spent looking at the clock. */
const TIMER_SLACK_MS = 2;

export class Pace {
  readonly #intervalMs: number;
  readonly #lanes: number;
  #startMs = Infinity;
  /** Of all lanes together. */
  #due = 0;
  #isStopped = false;
  #onDue: (lane: number) => void = () => undefined;

  constructor(requestsPerSecond: number, lanes: number) {
    this.#intervalMs = 1e3 / requestsPerSecond;
    this.#lanes = lanes;
  }

  /** Calls back once for each request when it is due, with the lane whose turn it is. */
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
