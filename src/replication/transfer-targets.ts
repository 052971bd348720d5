/**
 * Chooses the target of a leadership transfer: the most up-to-date voter, avoiding the one whose
 * transfer last timed out. Pure.
 */
import { comparePositions } from '../base/position.js';
import type { NodeId } from '../base/units.js';
import type { FollowerStatus, RaftEvent } from '../raft/ready.js';
import type { ReplicaEvent } from './replica-ports.js';

export class TransferTargets {
  #lastFailed: NodeId | null = null;

  /** The target of an abandoned transfer may have a full disk or a blocked thread. */
  note(event: RaftEvent | ReplicaEvent): void {
    if (event.kind === 'transfer-abandoned') this.#lastFailed = event.to.nodeId;
  }

  best(followers: readonly FollowerStatus[], mayLead: (nodeId: NodeId) => boolean): NodeId | null {
    const isPreferred = (nodeId: NodeId): boolean => nodeId !== this.#lastFailed && mayLead(nodeId);
    return bestFollower(followers, isPreferred) ?? bestFollower(followers, mayLead);
  }
}

function bestFollower(
  followers: readonly FollowerStatus[],
  mayLead: (nodeId: NodeId) => boolean,
): NodeId | null {
  let best: FollowerStatus | null = null;
  for (const follower of followers) {
    if (!follower.isHeard || !mayLead(follower.id.nodeId)) continue;
    if (!follower.isVoter || follower.isForgetful || follower.state !== 'replicate') continue;
    if (best === null || comparePositions(follower.match, best.match) > 0) best = follower;
  }
  return best?.id.nodeId ?? null;
}
