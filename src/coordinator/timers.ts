/**
 * Coordinator time and the deadlines of one state machine instance. One clock timer is armed for
 * the earliest deadline, and only when it is near: the periodic tick picks up distant ones.
 */
import type { TimerClock, CancelTimer } from '../base/clock.js';
import { Deadlines } from '../base/deadlines.js';
import type { MonotonicMs } from '../base/units.js';
import { TIME_STEP_MS_MAX } from './limits.js';

export type CoordinatorClock = Pick<TimerClock, 'monotonicMs' | 'wallMs' | 'after'>;

type TimersClock = Omit<CoordinatorClock, 'wallMs'>;

export class Timers {
  readonly deadlines = new Deadlines(() => this.#arm());
  readonly #clock: TimersClock;
  #now: number;
  /** When `#now` last advanced. Null while time is stopped. */
  #lastMs: MonotonicMs | null = null;
  #armed: { readonly at: number; readonly cancel: CancelTimer } | null = null;
  #isExpiring = false;

  constructor(clock: TimersClock, now: number) {
    this.#clock = clock;
    this.#now = now;
  }

  get now(): number {
    return this.#now;
  }

  start(): void {
    this.#lastMs = this.#clock.monotonicMs();
    this.#arm();
  }

  stop(): void {
    this.#lastMs = null;
    this.#armed?.cancel();
    this.#armed = null;
    this.deadlines.clear();
  }

  advance(nowMs: MonotonicMs = this.#clock.monotonicMs()): void {
    if (this.#lastMs === null || nowMs <= this.#lastMs) return;
    this.#now += Math.min(nowMs - this.#lastMs, TIME_STEP_MS_MAX);
    this.#lastMs = nowMs;
  }

  /** Advances time and fires the deadlines that are due. */
  expire(nowMs: MonotonicMs): void {
    if (this.#lastMs === null) return;
    this.advance(nowMs);
    this.#isExpiring = true;
    this.deadlines.expire(this.#now);
    this.#isExpiring = false;
    this.#arm();
  }

  #arm(): void {
    if (this.#lastMs === null || this.#isExpiring) return;
    const at = this.deadlines.nextAt;
    if (at - this.#now > TIME_STEP_MS_MAX) return;
    if (this.#armed !== null && this.#armed.at <= at) return;
    this.#armed?.cancel();
    const cancel = this.#clock.after(Math.max(1, Math.ceil(at - this.#now)), () => {
      this.#armed = null;
      this.expire(this.#clock.monotonicMs());
    });
    this.#armed = { at, cancel };
  }
}
