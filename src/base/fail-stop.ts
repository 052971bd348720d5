/**
 * Fail-stop for the engine: Raft, the logs, the write-ahead logs and a thread's turn. An unexpected
 * exception there may have broken state that all partitions share, so the process ends. It is
 * raised a second time outside the call stack, so no `catch` of a caller can swallow it.
 */
import type { TimerClock } from './clock.js';
import { guardWith } from './guard.js';

const fatalErrors = new WeakSet<Error>();

type Stop = (error: Error) => void;

let stop: Stop = (error) => {
  throw error;
};

/** For nodes that share a process, which must not end. Returns the replaced function. */
export function redirectFailStop(target: Stop): Stop {
  const replaced = stop;
  stop = target;
  return replaced;
}

/**
 * Ends the process from a microtask, so that the callbacks of native code that are due in the same
 * turn still run. Returns the error, for a caller that has to throw it.
 */
export function failStop(thrown: unknown): Error {
  const error = thrown instanceof Error ? thrown : new Error(String(thrown));
  if (fatalErrors.has(error)) return error;
  fatalErrors.add(error);
  const target = stop;
  queueMicrotask(() => target(error));
  return error;
}

/** Whether the error came out of the engine. No failure domain contains it. */
export function isFatal(error: unknown): boolean {
  return error instanceof Error && fatalErrors.has(error);
}

/** A clock that passes the exceptions of its callbacks to `onError`. */
export function catchingClock(clock: TimerClock, onError: (error: unknown) => void): TimerClock {
  const catching = guardWith(onError);
  return {
    monotonicMs: () => clock.monotonicMs(),
    wallMs: () => clock.wallMs(),
    after: (ms, run) => clock.after(ms, catching(run)),
    wake: (ms, run) => clock.wake(ms, catching(run)),
    soon: (run) => clock.soon(catching(run)),
  };
}
