/**
 * Decides which followers are current enough to serve consumers (KIP-392). The leader's limit is
 * half of the follower's own, so that the two do not send a client back and forth. Pure.
 */
import type { NodeId, Offset } from '../base/units.js';
import type { RaftGroup } from '../raft/raft-group.js';
import type { FollowerStatus } from '../raft/ready.js';
import { inSyncOf } from './in-sync.js';
import type { ReplicaOptions, ReplicationTuning } from './replica-ports.js';

/** The limit outlasts an election, so that a failover does not send clients to a dead leader. */
export function isReadableFollower(raft: RaftGroup, tuning: ReplicationTuning): boolean {
  if (raft.role === 'leader' || raft.role === 'learner' || raft.isRecovering) return false;
  return raft.commitLagTicks <= 2 * tuning.raft.electionTicksMax;
}

/** The in-sync follower among `nodeIds` with the longest log, if that reaches `offset`. */
export function selectReadReplica(
  options: Pick<ReplicaOptions, 'self' | 'tuning'>,
  followers: readonly FollowerStatus[],
  nodeIds: readonly NodeId[],
  offset: Offset,
): NodeId | null {
  const inSync = inSyncOf(options, followers);
  const [best] = followers
    .filter(({ id }) => nodeIds.includes(id.nodeId) && inSync.includes(id.nodeId))
    .filter((f) => f.hasCaughtUp && f.ticksBehind <= options.tuning.raft.electionTicksMax)
    .sort((a, b) => b.match.offset - a.match.offset);
  return best !== undefined && best.match.offset >= offset ? best.id.nodeId : null;
}
