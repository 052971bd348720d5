/**
 * Lets the preferred replica win a new partition's first election. Nodes that create many replicas
 * open each at a different time, and any other winner would have to transfer leadership later.
 * Shard thread.
 */
import type { ReplicaOptions } from './replica-ports.js';

/** How long the others wait for the preferred replica while its node is alive. */
const PREFERRED_WAIT_MS = 5_000;

/** Whether this replica of a new partition should not campaign yet. */
export function defersToPreferredReplica(options: ReplicaOptions, ageMs: number): boolean {
  const { voters, self, group, liveness, lowDisks } = options;
  const [first] = voters;
  if (first === undefined || first.nodeId === self.nodeId || ageMs > PREFERRED_WAIT_MS)
    return false;
  return liveness?.isLive(first.nodeId, group) === true && lowDisks?.has(first.nodeId) !== true;
}
