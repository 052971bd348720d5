/** Who holds a leader's log, as replica.lag.time.max.ms means it. Pure. */
import type { NodeId } from '../base/units.js';
import type { FollowerStatus } from '../raft/ready.js';
import type { ReplicaOptions } from './replica-ports.js';

/**
 * Voters that hold, or held within that time, all of the log; the leader first. As in Kafka, one
 * whose node went away is out at once, and in again when it has caught up.
 */
export function inSyncOf(
  { self, knobs }: Pick<ReplicaOptions, 'self' | 'knobs'>,
  followers: readonly FollowerStatus[],
): NodeId[] {
  const ticksMax = knobs.replicaLagMsMax / knobs.tickMs;
  const isIn = (f: FollowerStatus): boolean =>
    f.isVoter && !f.isForgetful && !f.hasLeft && f.ticksBehind <= ticksMax;
  return [self.nodeId, ...followers.filter(isIn).map(({ id }) => id.nodeId)];
}
