/**
 * Finds out when the wills of a client's earlier connections have been published. It polls one
 * coordinator, because a call that waited there would hold up the thread's other calls.
 */
import type { TimerClock } from '../../base/clock.js';
import { LograftError } from '../../base/errors.js';
import type { MonotonicMs } from '../../base/units.js';
import type { SessionCall, SessionRef, SessionResult } from '../../delivery/mqtt/session-calls.js';
import type { QueuedCall } from '../coordinator-queue.js';

const POLL_MS_MIN = 5;
const POLL_MS_MAX = 250;
const POLLED_MAX = 1_000;
/** As long as a publish waits for the log. */
const WAIT_MS_MAX = 30_000;

type Waiter = {
  readonly ref: SessionRef;
  readonly deadlineMs: MonotonicMs;
  resolve(): void;
  reject(error: LograftError): void;
};

type Queue = { add(call: QueuedCall<SessionCall, SessionResult>): void };

export class EarlierWills {
  readonly #clock: TimerClock;
  readonly #queue: Queue;
  /** The one that was polled longest ago is first. */
  readonly #waiters: Waiter[] = [];
  #pollMs = POLL_MS_MIN;
  #isPolling = false;

  constructor(clock: TimerClock, queue: Queue) {
    this.#clock = clock;
    this.#queue = queue;
  }

  /** Rejects with LograftError TIMED_OUT. */
  wait(ref: SessionRef): Promise<void> {
    return new Promise((resolve, reject) => {
      const deadlineMs = this.#clock.monotonicMs() + WAIT_MS_MAX;
      this.#waiters.push({ ref, deadlineMs, resolve, reject });
      this.#pollMs = POLL_MS_MIN;
      if (!this.#isPolling) this.#poll();
    });
  }

  #poll(): void {
    this.#isPolling = true;
    const polled = this.#waiters.splice(0, POLLED_MAX);
    const awaited = polled.map(({ ref }) => ref);
    this.#queue.add({
      build: () => ({ kind: 'verify', isListing: false, awaited }),
      done: (result) => {
        const blocked = new Set(result.kind === 'verified' ? result.blocked : []);
        this.#finish(polled.splice(0), (sessionEpoch) => blocked.has(sessionEpoch));
      },
      onTimeout: () => this.#finish(polled.splice(0), () => true),
    });
  }

  #finish(polled: readonly Waiter[], isBlocked: (sessionEpoch: number) => boolean): void {
    // The response to a call that has timed out.
    if (polled.length === 0) return;
    const nowMs = this.#clock.monotonicMs();
    for (const waiter of polled) {
      if (!isBlocked(waiter.ref.sessionEpoch)) {
        waiter.resolve();
        this.#pollMs = POLL_MS_MIN;
      } else if (nowMs < waiter.deadlineMs) {
        this.#waiters.push(waiter);
      } else {
        const text = "the will of the client's previous connection is not published yet";
        waiter.reject(new LograftError('TIMED_OUT', text));
      }
    }
    this.#isPolling = this.#waiters.length > 0;
    if (this.#isPolling) this.#clock.after(this.#pollMs, () => this.#poll());
    this.#pollMs = Math.min(2 * this.#pollMs, POLL_MS_MAX);
  }
}
