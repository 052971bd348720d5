/** Injectable time, so that the simulator can control it. Pure modules never read Date. */
import { performance } from 'node:perf_hooks';
import type { MonotonicMs, WallMs } from './units.js';

export type Clock = {
  /** Monotonic milliseconds with a fraction; differences only. */
  monotonicMs(): MonotonicMs;
  /** Wall clock for record timestamps and retention. */
  wallMs(): WallMs;
};

/** Cancels the timer. No effect if it has fired. */
export type CancelTimer = () => void;

/** A clock with timers. Advancing a test clock fires the timers that become due. */
export type TimerClock = Clock & {
  /** Runs a callback once after `ms` milliseconds. */
  after(ms: number, run: () => void): CancelTimer;
  /** Like {@link after}, for periodic work that schedules its own next run. */
  wake(ms: number, run: () => void): CancelTimer;
  /** Runs a callback after the event loop has polled for I/O. */
  soon(run: () => void): void;
};

function after(ms: number, run: () => void): CancelTimer {
  const timer = setTimeout(run, ms);
  return () => clearTimeout(timer);
}

/**
 * Imports `performance` because the global is a getter, and this runs several times per request.
 */
export const systemClock: TimerClock = {
  monotonicMs: () => performance.now(),
  wallMs: () => Date.now(),
  after,
  wake: after,
  soon: setImmediate,
};
