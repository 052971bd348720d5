/**
 * Executes the steps that `membership-plan.ts` plans. A step is taken only after the previous step
 * and an entry of the leader's own term are committed (R12).
 */
import { assert } from '../base/assert.js';
import { isSameVoter, type VoterId } from '../base/partition-key.js';
import { comparePositions } from '../base/position.js';
import type { NodeId } from '../base/units.js';
import type { Core } from './core.js';
import type { Peers } from './peers.js';
import type { Progress } from './progress.js';
import { nextVoters, type VoterStep } from './membership-plan.js';

export type ChangesHost = {
  /** The epoch start is committed and no leadership transfer is in progress. */
  readonly isOpen: () => boolean;
  /** The follower responded recently. */
  readonly isHeard: (progress: Progress) => boolean;
  /** False when that node cannot take over now. */
  readonly transferTo: (nodeId: NodeId) => boolean;
};

export class VoterChanges {
  readonly #core: Core;
  readonly #peers: Peers;
  readonly #host: ChangesHost;

  constructor(core: Core, peers: Peers, host: ChangesHost) {
    this.#core = core;
    this.#peers = peers;
    this.#host = host;
  }

  /** Steps remain, although the next may have to wait for a learner. */
  get isUnderWay(): boolean {
    return !this.#core.isTargetReached;
  }

  /** Returns true if a voters entry was appended. */
  takeStep(): boolean {
    const next = this.#next();
    if (next === null) return false;
    const core = this.#core;
    const { target } = core;
    assert(target !== null, 'a voter change has a target');
    if (next === 'hand-over') {
      const successor = target.voters.find(({ nodeId }) => this.#host.transferTo(nodeId));
      if (successor !== undefined) core.emit({ kind: 'leaving', to: successor });
      return false;
    }
    const { log, term: epoch } = core;
    log.appendControlEntry({
      kind: 'voters',
      epoch,
      at: log.end,
      voters: next,
      wish: target.number,
    });
    core.emit({ kind: 'voters', voters: next });
    this.#peers.refresh(log.end);
    return true;
  }

  #next(): VoterStep {
    const { log, voters, self, target, isTargetReached } = this.#core;
    if (target === null || isTargetReached) return null;
    if (!this.#host.isOpen()) return null;
    const last = log.voters.newest;
    const isOpen = last !== null && comparePositions(log.commit, last.at) <= 0;
    if (isOpen) return null;
    const isInSync = (id: VoterId): boolean => isSameVoter(id, self) || this.#isInSync(id);
    return nextVoters({ self, voters, target: target.voters, isInSync });
  }

  /** Whether the follower was caught up recently. */
  #isInSync(id: VoterId): boolean {
    const progress = this.#peers.of(id);
    if (progress === null || progress.recoveryNonce !== 0 || !progress.hasCaughtUp) return false;
    const ticksBehind = this.#core.nowTick - progress.caughtUpTick;
    return this.#host.isHeard(progress) && ticksBehind < this.#core.config.tuning.electionTicksMin;
  }
}
