/** Stops every process that cluster.json records. */
import type { ProcessId } from '../../broker/node/processes.js';
import { liveNodes, readCluster } from './cluster-file.js';
import { stopProcesses } from './shutdown.js';
import { stopLoad } from './test-load.js';

/**
 * The test load goes first, because it needs the nodes to delete its topic. Until a node has
 * exited it may start a process for an HTTP request, so this repeats until none is left.
 */
export async function stopCluster(
  dataDir: string,
  unrecorded: readonly ProcessId[],
  graceMs?: number,
): Promise<void> {
  for (let others = unrecorded; ; others = []) {
    const state = readCluster(dataDir);
    const nodes = state === null ? [] : liveNodes(state).map((node) => node.process);
    if (state !== null) await stopLoad(state);
    if (nodes.length + others.length === 0) return;
    await stopProcesses([...nodes, ...others], graceMs);
  }
}
