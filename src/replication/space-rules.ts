/**
 * A leader's rules for replicas that are low on disk space. They affect only what is accepted and
 * sent, never votes or commits. Shard thread.
 *
 * A low follower gets no client data while the other voters can commit without it. If they cannot,
 * the leader refuses new client data, so the log stops growing. What is already in the log then
 * lies in front of every epoch start, marker and log-start entry, and the follower gets it if it
 * fits its headroom.
 */
import type { Position } from '../base/position.js';
import type { NodeId, Offset } from '../base/units.js';
import { majorityOf } from '../raft/quorum.js';
import type { RaftGroup } from '../raft/raft-group.js';
import type { FollowerStatus } from '../raft/ready.js';
import type { ReplicaOptions } from './replica-ports.js';

export class SpaceRules {
  /** min.insync.replicas */
  minInSync = 1;
  readonly #raft: RaftGroup;
  readonly #options: ReplicaOptions;
  /** By follower, the end of the batches that it was last denied. Allocated lazily. */
  #withheld: Map<NodeId, Offset> | null = null;

  constructor(raft: RaftGroup, options: ReplicaOptions) {
    this.#raft = raft;
    this.#options = options;
  }

  get isAnyNodeLow(): boolean {
    return (this.#options.lowDisks?.size ?? 0) > 0;
  }

  /**
   * Whether this leader, or a voter that it needs for a commit, is low and has less than
   * `freeBytes` left.
   */
  lacksSpace(freeBytes: number): boolean {
    if (!this.isAnyNodeLow) return false;
    if (this.#freeBytesOf(this.#options.self.nodeId) < freeBytes) return true;
    const voters = this.#activeVoters();
    const withSpace = voters.filter((nodeId) => this.#freeBytesOf(nodeId) >= freeBytes);
    return withSpace.length < Math.min(voters.length, this.#followersNeeded);
  }

  /** The voters that are low on disk space. */
  lowVoters(): NodeId[] {
    const nodeIds = this.#raft.voters.map(({ nodeId }) => nodeId);
    return nodeIds.filter((nodeId) => this.#freeBytesOf(nodeId) !== Infinity);
  }

  /** The followers that commits need, and that have no space for the batches they lack. */
  blockingFollowers(): NodeId[] {
    const withheld = this.#withheld;
    if (withheld === null || !this.isAnyNodeLow) return [];
    const active = this.#activeVoters();
    return this.#raft
      .followers()
      .filter(({ id, match }) => match.offset < (withheld.get(id.nodeId) ?? -1))
      .map(({ id }) => id.nodeId)
      .filter((nodeId) => active.includes(nodeId) && this.#freeBytesOf(nodeId) !== Infinity)
      .filter((nodeId) => this.#isNeeded(nodeId));
  }

  /** How far a follower whose log ends at `from` may be sent entries, up to `end`. */
  limitFor(nodeId: NodeId, from: Position, end: Position): Position {
    const { log, holdsClientData } = this.#options;
    const freeBytes = this.#freeBytesOf(nodeId);
    this.#withheld?.delete(nodeId);
    if (freeBytes === Infinity || holdsClientData !== true || from.offset === end.offset)
      return end;
    if (this.#isNeeded(nodeId) && log.extent(from.offset, end.offset).bytes <= freeBytes / 2) {
      return end;
    }
    this.#withheld ??= new Map();
    this.#withheld.set(nodeId, end.offset);
    const { offset } = from;
    const { length } = log.controlEntriesBetween(from, { offset, marks: end.marks });
    return { offset, marks: from.marks + length };
  }

  /** A recovering voter may be needed too: it counts again only once it has caught up. */
  #isNeeded(nodeId: NodeId): boolean {
    const isVoter = this.#raft.voters.some((voter) => voter.nodeId === nodeId);
    const withSpace = this.#activeVoters().filter((other) => this.#freeBytesOf(other) === Infinity);
    return isVoter && withSpace.length < this.#followersNeeded;
  }

  get #followersNeeded(): number {
    const { length } = this.#raft.voters;
    return Math.max(majorityOf(length), Math.min(this.minInSync, length)) - 1;
  }

  /** The followers that count towards commits and respond, or have had no time to. */
  #activeVoters(): NodeId[] {
    const { liveness, group, tuning } = this.#options;
    const isActive = (follower: FollowerStatus): boolean =>
      follower.isVoter &&
      !follower.isForgetful &&
      (follower.ticksUnheard ?? follower.ticksBehind) <= tuning.raft.electionTicksMax &&
      liveness?.isLive(follower.id.nodeId, group) !== false;
    return this.#raft
      .followers()
      .filter(isActive)
      .map(({ id }) => id.nodeId);
  }

  /** Infinity unless the node is low. */
  #freeBytesOf(nodeId: NodeId): number {
    return this.#options.lowDisks?.get(nodeId) ?? Infinity;
  }
}
