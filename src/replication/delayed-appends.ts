/**
 * Batches appends to spare followers, those that the quorum does not need. No producer waits for
 * them, and one message every few milliseconds costs both nodes less than one per batch. The
 * delayed appends of all leaders on the shard leave in the first loop iteration after
 * {@link APPEND_DELAY_MS}. Shard thread.
 */
import type { Clock } from '../base/clock.js';
import type { MonotonicMs } from '../base/units.js';

/** Also the most that a slow or failed follower adds to the commit latency. */
export const APPEND_DELAY_MS = 4;
/** Timers can fire up to a millisecond early. */
const TIMER_MS = APPEND_DELAY_MS + 1;

/** A leader with delayed appends. */
export type DelayingLeader = { sendDelayedAppends(): void };

export type DelayedAppendsOptions = {
  readonly clock: Clock;
  /** Schedules a loop iteration after the delay, even if no event arrives. */
  readonly wantTurn: (afterMs: number) => void;
};

export class DelayedAppends {
  readonly #options: DelayedAppendsOptions;
  #held = new Set<DelayingLeader>();
  #dueMs: MonotonicMs = 0;

  constructor(options: DelayedAppendsOptions) {
    this.#options = options;
  }

  /** Schedules a call of {@link DelayingLeader.sendDelayedAppends}. */
  hold(leader: DelayingLeader): true {
    if (this.#held.size === 0) {
      this.#dueMs = this.#options.clock.monotonicMs() + APPEND_DELAY_MS;
      this.#options.wantTurn(TIMER_MS);
    }
    this.#held.add(leader);
    return true;
  }

  /** Called at the end of a loop iteration, before the leaders are drained. */
  sendDue(): void {
    const { clock } = this.#options;
    if (this.#held.size === 0 || clock.monotonicMs() < this.#dueMs) return;
    const held = this.#held;
    this.#held = new Set();
    for (const leader of held) leader.sendDelayedAppends();
  }
}
