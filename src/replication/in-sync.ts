/** Computes the in-sync replica set. Pure. */
import type { NodeId } from '../base/units.js';
import type { FollowerStatus } from '../raft/ready.js';
import type { ReplicaOptions } from './replica-ports.js';

/**
 * The leader, followed by the voters that were caught up within replica.lag.time.max.ms. As in
 * Kafka, a replica whose node goes down leaves the set at once and rejoins when it has caught up.
 */
export function inSyncOf(
  { self, tuning }: Pick<ReplicaOptions, 'self' | 'tuning'>,
  followers: readonly FollowerStatus[],
): NodeId[] {
  const ticksMax = tuning.replicaLagMsMax / tuning.tickMs;
  const isIn = (f: FollowerStatus): boolean =>
    f.isVoter && !f.isForgetful && !f.hasLeft && f.ticksBehind <= ticksMax;
  return [self.nodeId, ...followers.filter(isIn).map(({ id }) => id.nodeId)];
}
