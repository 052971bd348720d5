/** Stops node processes: SIGTERM first, then SIGKILL. */
import { LograftError } from '../../base/errors.js';
import type { NodeId } from '../../base/units.js';
import { type ProcessId, signal, stateOf } from '../../broker/node/processes.js';
import { readResolvedConfig, resolvedConfigFile } from '../../config/node-config.js';
import type { Output } from '../output.js';
import { waitForState } from './wait.js';

const GRACE_MS = 8_000;
const FORCED_MS = 1_500;
/** A node that is not draining has usually exited by then. */
const NOTE_AFTER_MS = 4_000;

/** Stops one node of a cluster that goes on, so it may first drain its clients. */
export async function stopWithDraining(
  output: Output,
  dataDir: string,
  { id, process }: { readonly id: NodeId; readonly process: ProcessId },
): Promise<void> {
  const { settings } = readResolvedConfig(resolvedConfigFile(dataDir));
  const drainMs = settings['controlled.shutdown.drain.ms'];
  const text = `node ${id} waits up to ${drainMs / 1000} s for any RocketMQ clients to move`;
  const timer = drainMs > NOTE_AFTER_MS && setTimeout(() => output.note(text), NOTE_AFTER_MS);
  try {
    await output.progress(
      () => `stopping node ${id}`,
      stopProcesses([process], drainMs + GRACE_MS),
    );
  } finally {
    if (timer) clearTimeout(timer);
  }
}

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
