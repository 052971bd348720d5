/**
 * The clock of a test cluster. It follows real time, but stops while the process is stalled by a
 * breakpoint or a busy machine. Advancing it fires all due timers in order, without waiting.
 */
import { type TimerClock, type CancelTimer, systemClock } from '../base/clock.js';
import { redirectFailStop } from '../base/fail-stop.js';
import type { MonotonicMs, WallMs } from '../base/units.js';
import { EventHeap } from './event-heap.js';

/** The nodes' tick interval, so that no tick is skipped. */
const STEP_MS = 50;
/** An advance begins and ends with this much time in small steps, so that elections finish. */
const STEPS_MS = 2_000;
/** Real time beyond this between two readings is a stall and is not counted. */
const STALL_MS = 2 * STEP_MS;
/**
 * Step size in the middle of an advance. Groups tick on every fifth step, and count at most one
 * second between ticks.
 */
const STRIDE_MS = 200;
/** Longer than any broker interval. Longer durations are measured by the wall clock. */
const STEPPED_MS_MAX = 660_000;
/** Event loop iterations allowed per step for pending messages to drain. */
const TURNS_MAX = 50;

/**
 * The phases of a long advance:
 *
 *     wall clock jump      │ small steps │ large steps │ small steps
 *     (all but 11 minutes) │     2 s     │             │     2 s
 */
export class ClusterClock {
  readonly #strideMs: number;
  readonly #timers = new EventHeap();
  #nowMs = 0;
  #seenMs = systemClock.monotonicMs();
  /** Offset of the cluster's wall clock from the system's. */
  #aheadMs = 0;
  #soon: (() => void)[] = [];
  #timer: NodeJS.Timeout | null = null;
  /** When `#timer` fires. */
  #timerMs = 0;
  #isClosed = false;

  /** `pauseMs`: the time between ticks at which a node concludes that it was paused. */
  constructor(pauseMs: number) {
    this.#strideMs = Math.max(STEP_MS, Math.min(STRIDE_MS, Math.floor(pauseMs / 2)));
  }

  monotonicMs(): MonotonicMs {
    const seenMs = systemClock.monotonicMs();
    this.#nowMs += Math.min(seenMs - this.#seenMs, STALL_MS);
    this.#seenMs = seenMs;
    return this.#nowMs;
  }

  wallMs(): WallMs {
    return systemClock.wallMs() + this.#aheadMs;
  }

  at(atMs: MonotonicMs, run: () => void): void {
    if (this.#isClosed) return;
    this.#timers.push(atMs, run);
    this.#setTimer();
  }

  /** Runs callbacks in order, after the I/O of the current event loop iteration. */
  soon(run: () => void): void {
    if (this.#isClosed) return;
    if (this.#soon.length === 0) setImmediate(() => this.#runSoon());
    this.#soon.push(run);
  }

  /**
   * Resolves once all due timers have fired. `ms` must be an integer. A long advance starts with a
   * jump of the wall clock alone, as after a system suspend.
   */
  async advance(ms: number): Promise<void> {
    const steppedMs = Math.min(ms, STEPPED_MS_MAX);
    this.#aheadMs += ms - steppedMs;
    for (let leftMs = steppedMs; leftMs > 0 && !this.#isClosed; ) {
      const isMiddle = leftMs > STEPS_MS && steppedMs - leftMs >= STEPS_MS;
      const stepMs = Math.min(leftMs, isMiddle ? this.#strideMs : STEP_MS);
      leftMs -= stepMs;
      this.#nowMs += stepMs;
      this.#aheadMs += stepMs;
      this.#fireDue();
      await this.#settle();
    }
  }

  /** Cancels all timers. */
  close(): void {
    this.#isClosed = true;
    this.#soon = [];
    if (this.#timer !== null) clearTimeout(this.#timer);
  }

  #fire(): void {
    this.#timer = null;
    try {
      this.#fireDue();
    } finally {
      this.#setTimer();
    }
  }

  #setTimer(): void {
    const { nextMs } = this.#timers;
    const isSet = this.#timer !== null && this.#timerMs <= nextMs;
    if (isSet || this.#isClosed || nextMs === Number.POSITIVE_INFINITY) return;
    if (this.#timer !== null) clearTimeout(this.#timer);
    const nowMs = this.monotonicMs();
    // Wake often enough that idle time is not mistaken for a stall.
    const waitMs = Math.min(Math.max(nextMs - nowMs, 1), STEP_MS);
    this.#timerMs = nowMs + waitMs;
    this.#timer = setTimeout(() => this.#fire(), waitMs);
  }

  #fireDue(): void {
    while (!this.#isClosed && this.#timers.nextMs <= this.monotonicMs()) this.#timers.pop()?.run();
  }

  #runSoon(): void {
    const due = this.#soon;
    this.#soon = [];
    for (const run of due) run();
  }

  /** Drains pending callbacks while still serving client I/O. */
  async #settle(): Promise<void> {
    for (let turns = 0; turns < TURNS_MAX; turns++) {
      await new Promise((resolve) => setImmediate(resolve));
      if (this.#soon.length === 0) return;
    }
  }
}

/** The error handlers of this thread's running nodes. */
const runningNodes = new Set<(error: unknown) => void>();

/** For a fatal error in a promise or an HTTP handler, whose node is unknown. */
function crashAllNodes(error: Error): void {
  if (runningNodes.size === 0) process.emitWarning(error);
  for (const crash of [...runningNodes]) crash(error);
}

/** The clock of one incarnation of a node. Once stopped, it runs nothing and holds no timer. */
export class NodeClock implements TimerClock {
  readonly #clock: ClusterClock;
  readonly #waiting = new Set<CancelTimer>();
  readonly #onError: (error: unknown) => void;
  #isStopped = false;

  /** `onError` receives what a callback throws, which would end the process of a real node. */
  constructor(clock: ClusterClock, onError: (error: unknown) => void) {
    this.#clock = clock;
    this.#onError = onError;
    runningNodes.add(onError);
    redirectFailStop(crashAllNodes);
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  /** Runs code of the node at once. */
  run(callback: () => void): void {
    if (this.#isStopped) return;
    const outer = redirectFailStop(this.#onError);
    try {
      callback();
    } catch (error) {
      this.#onError(error);
    } finally {
      redirectFailStop(outer);
    }
  }

  monotonicMs(): MonotonicMs {
    return this.#clock.monotonicMs();
  }

  wallMs(): WallMs {
    return this.#clock.wallMs();
  }

  /**
   * Uses real time. These timers serve client requests, and clients would retry in a tight loop if
   * their requests expired during an advance.
   */
  after(ms: number, run: () => void): CancelTimer {
    if (this.#isStopped) return () => undefined;
    const cancel = systemClock.after(ms, () => {
      this.#waiting.delete(cancel);
      this.run(run);
    });
    this.#waiting.add(cancel);
    return () => {
      this.#waiting.delete(cancel);
      cancel();
    };
  }

  /** Uses cluster time, so it fires during an advance. */
  wake(ms: number, run: () => void): CancelTimer {
    let isCancelled = false;
    this.#clock.at(this.monotonicMs() + ms, () => {
      if (!isCancelled) this.run(run);
    });
    return () => {
      isCancelled = true;
    };
  }

  /** Bound, so that it can be passed as a callback. */
  readonly soon = (run: () => void): void => {
    this.#clock.soon(() => this.run(run));
  };

  stop(): void {
    this.#isStopped = true;
    runningNodes.delete(this.#onError);
    for (const cancel of this.#waiting) cancel();
  }
}
