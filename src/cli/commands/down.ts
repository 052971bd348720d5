/** `lograft down`: stops the test load, the supervisor and any remaining nodes. */
import type { ProcessId } from '../../broker/node/processes.js';
import { signal } from '../../broker/node/processes.js';
import { waitForState } from '../cluster/wait.js';
import {
  type ClusterState,
  isSupervised,
  liveNodes,
  readCluster,
  updateCluster,
  withoutProcesses,
} from '../cluster/cluster-file.js';
import { dataDirectoryOf, type LocateOptions } from '../cluster/locate.js';
import { stopCluster } from '../cluster/stop-cluster.js';
import { stopLoad } from '../cluster/test-load.js';
import { EXIT, type Output } from '../output.js';

/** Slightly longer than the supervisor's own shutdown timeout. */
const SUPERVISOR_MS = 11_000;

export async function down(output: Output, options: LocateOptions): Promise<number> {
  const dataDir = await dataDirectoryOf(options);
  const state = readCluster(dataDir);
  // It may have outlived the nodes.
  if (state !== null) await stopLoad(state);
  const living = state === null ? [] : liveNodes(state);
  if (state === null || (living.length === 0 && !isSupervised(state))) {
    output.result({ stopped: [] }, `no cluster is running in ${dataDir}`);
    return EXIT.done;
  }
  await output.progress(() => 'stopping', stop(dataDir, state));
  const stopped = living.map((node) => node.id);
  output.result({ stopped }, `stopped: nodes ${stopped.join(', ')}`);
  return EXIT.done;
}

async function stop(dataDir: string, state: ClusterState): Promise<void> {
  const supervisor = isSupervised(state) ? (state.supervisor as ProcessId) : null;
  if (supervisor !== null) {
    signal(supervisor, 'SIGTERM');
    signal(supervisor, 'SIGCONT');
    const hasEnded = await waitForState(supervisor, 'gone', SUPERVISOR_MS);
    if (!hasEnded) signal(supervisor, 'SIGKILL');
  }
  await stopCluster(dataDir, []);
  await updateCluster(dataDir, (before) => withoutProcesses(before ?? state));
}
