/**
 * A leader's side of `voter-change.ts`: takes the next step towards the voters that are wished for
 * when its time has come. One promise (R12): a step is taken only when the one before it, and an
 * entry of the leader's own term, are committed.
 */
import { assert } from '../base/assert.js';
import { isSameVoter, type VoterId } from '../base/group.js';
import { comparePositions } from '../base/position.js';
import type { NodeId } from '../base/units.js';
import type { Core } from './core.js';
import type { Peers } from './peers.js';
import type { Progress } from './progress.js';
import { nextVoters, type VoterStep } from './voter-change.js';

export type ChangesHost = {
  /** The epoch start is committed, and nobody is being handed the leadership. */
  readonly isOpen: () => boolean;
  /** It answered lately. */
  readonly isHeard: (progress: Progress) => boolean;
  /** False when that node cannot take over now. */
  readonly handOverTo: (nodeId: NodeId) => boolean;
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

  /** Steps are left, though none may be possible now: who is to join may be slow to answer. */
  get isUnderWay(): boolean {
    return !this.#core.isWishMet;
  }

  /** True when others vote now than before. */
  takeStep(): boolean {
    const next = this.#next();
    if (next === null) return false;
    const core = this.#core;
    const { wish } = core;
    assert(wish !== null, 'voters change because somebody wishes it');
    if (next === 'hand-over') {
      const heir = wish.voters.find(({ nodeId }) => this.#host.handOverTo(nodeId));
      if (heir !== undefined) core.emit({ kind: 'leaving', to: heir });
      return false;
    }
    const { log, term: epoch } = core;
    log.appendMark({ kind: 'voters', epoch, at: log.end, voters: next, wish: wish.number });
    core.emit({ kind: 'voters', voters: next });
    this.#peers.follow(log.end);
    return true;
  }

  #next(): VoterStep {
    const { log, voters, self, wish, isWishMet } = this.#core;
    if (wish === null || isWishMet) return null;
    if (!this.#host.isOpen()) return null;
    const last = log.voters.newest;
    const isOpen = last !== null && comparePositions(log.commit, last.at) <= 0;
    if (isOpen) return null;
    const isInSync = (id: VoterId): boolean => isSameVoter(id, self) || this.#isInSync(id);
    return nextVoters({ self, voters, wish: wish.voters, isInSync });
  }

  /** Was seen to hold everything, and not long ago. */
  #isInSync(id: VoterId): boolean {
    const progress = this.#peers.of(id);
    if (progress === null || progress.forgetful !== 0 || !progress.hasCaughtUp) return false;
    const ticksBehind = this.#core.nowTick - progress.caughtUpTick;
    return this.#host.isHeard(progress) && ticksBehind < this.#core.config.knobs.electionTicksMin;
  }
}
