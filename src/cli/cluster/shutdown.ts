/** Stops node processes within ten seconds: SIGTERM first, then SIGKILL. */
import { LograftError } from '../../base/errors.js';
import { type ProcessId, signal, stateOf } from '../../broker/node/processes.js';
import { waitForState } from './wait.js';

const GRACE_MS = 8_000;
const FORCED_MS = 1_500;

/** Throws TIMED_OUT if a process survives SIGKILL, as it can on a hung disk. */
export async function stopProcesses(
  processes: readonly ProcessId[],
  graceMs = GRACE_MS,
): Promise<void> {
  for (const id of processes) {
    signal(id, 'SIGTERM');
    // A paused process handles SIGTERM only after it resumes.
    if (stateOf(id) === 'paused') signal(id, 'SIGCONT');
  }
  const ended = await Promise.all(processes.map((id) => waitForState(id, 'gone', graceMs)));
  const left = processes.filter((_, i) => ended[i] === false);
  for (const id of left) signal(id, 'SIGKILL');
  for (const id of left) {
    if (await waitForState(id, 'gone', FORCED_MS)) continue;
    throw new LograftError('TIMED_OUT', `process ${id.pid} did not exit after SIGKILL`);
  }
}
