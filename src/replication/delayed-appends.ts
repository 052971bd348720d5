/**
 * Batches appends to spare followers, those that the quorum does not need. No producer waits for
 * them, and one message every few milliseconds costs both nodes less than one per batch. The
 * leaders of a shard share rounds of {@link APPEND_DELAY_MS}. One that keeps committing small
 * batches without its spares may sit out several rounds. Shard thread.
 */
import type { Clock } from '../base/clock.js';
import type { MonotonicMs } from '../base/units.js';

/** A slow or failed follower adds one or two rounds to the commit latency. */
export const APPEND_DELAY_MS = 4;
/** Timers can fire up to a millisecond early. */
const TIMER_MS = APPEND_DELAY_MS + 1;
/** All leaders send in one of this many rounds, so that their appends share a frame. */
export const ROUNDS_MAX = 8;

/** A leader with delayed appends. */
export type DelayingLeader = {
  /** Called once per round. */
  mayDelayLonger(): boolean;
  sendDelayedAppends(): void;
};

export type DelayedAppendsOptions = {
  readonly clock: Clock;
  /** Schedules a loop iteration after the delay, even if no event arrives. */
  readonly wantTurn: (afterMs: number) => void;
};

export class DelayedAppends {
  readonly #options: DelayedAppendsOptions;
  readonly #held = new Set<DelayingLeader>();
  #dueMs: MonotonicMs = 0;
  #round = 0;

  constructor(options: DelayedAppendsOptions) {
    this.#options = options;
  }

  /** Schedules a call of {@link DelayingLeader.sendDelayedAppends}. */
  hold(leader: DelayingLeader): true {
    if (this.#held.size === 0) this.#startRound();
    this.#held.add(leader);
    return true;
  }

  /** Called at the end of a loop iteration, before the leaders are drained. */
  sendDue(): void {
    if (this.#held.size === 0 || this.#options.clock.monotonicMs() < this.#dueMs) return;
    this.#round = (this.#round + 1) % ROUNDS_MAX;
    for (const leader of this.#held) {
      if (this.#round !== 0 && leader.mayDelayLonger()) continue;
      this.#held.delete(leader);
      leader.sendDelayedAppends();
    }
    if (this.#held.size > 0) this.#startRound();
  }

  #startRound(): void {
    this.#dueMs = this.#options.clock.monotonicMs() + APPEND_DELAY_MS;
    this.#options.wantTurn(TIMER_MS);
  }
}
