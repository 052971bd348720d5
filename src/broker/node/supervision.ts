/**
 * Stops a node that `lograft up` started when that supervisor exits. Polls the process named in the
 * environment. Runs on the main thread.
 */
import { type ProcessId, stateOf } from './processes.js';

export const SUPERVISOR_PID = 'LOGRAFT_SUPERVISOR_PID';
/** Start time of that process, so that a recycled pid is not taken for it. */
export const SUPERVISOR_START = 'LOGRAFT_SUPERVISOR_START';

const POLL_INTERVAL_MS = 250;

/** Calls `onGone` once when the supervisor has ended. Does nothing for a node without one. */
export function watchSupervisor(
  env: Readonly<Record<string, string | undefined>>,
  onGone: () => void,
): { stop(): void } {
  const pid = Number(env[SUPERVISOR_PID] ?? 0);
  const startTime = env[SUPERVISOR_START];
  if (!Number.isSafeInteger(pid) || pid <= 0 || startTime === undefined) {
    return { stop: () => undefined };
  }
  const timer = setInterval(() => {
    if (!isGone({ pid, startTime })) return;
    clearInterval(timer);
    onGone();
  }, POLL_INTERVAL_MS);
  timer.unref();
  return { stop: () => clearInterval(timer) };
}

/** A failed check, for example with EMFILE, counts as alive. */
function isGone(supervisor: ProcessId): boolean {
  try {
    return stateOf(supervisor) === 'gone';
  } catch {
    return false;
  }
}
