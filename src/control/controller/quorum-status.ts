/** The metadata group's replication status from the leader's view and on its clock. Pure. */
import type { VoterId } from '../../base/partition-key.js';
import type { WallMs } from '../../base/units.js';
import type { FollowerStatus } from '../../raft/ready.js';
import type { MetadataQuorumStatus, QuorumReplica } from '../operations.js';
import type { MetadataReplica } from '../ports.js';

export function metadataQuorumStatus(
  replica: MetadataReplica,
  self: VoterId,
  nowMs: WallMs,
): MetadataQuorumStatus {
  const { leaderEpoch, highWatermark, logEnd, tickMs } = replica;
  const before = (ticks: number): WallMs => nowMs - ticks * tickMs;
  const statusOf = (follower: FollowerStatus): QuorumReplica => ({
    ...follower.id,
    logEndOffset: follower.match.offset,
    heardAtMs: follower.ticksUnheard === null ? -1 : before(follower.ticksUnheard),
    caughtUpAtMs: follower.hasCaughtUp ? before(follower.ticksBehind) : -1,
  });
  const followers = replica.followerProgress();
  const own = { ...self, logEndOffset: logEnd.offset, heardAtMs: nowMs, caughtUpAtMs: nowMs };
  return {
    leaderId: self.nodeId,
    leaderEpoch,
    highWatermark,
    voters: [own, ...followers.filter(({ isVoter }) => isVoter).map(statusOf)],
    observers: followers.filter(({ isVoter }) => !isVoter).map(statusOf),
  };
}
