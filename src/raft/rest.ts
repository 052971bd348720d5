/**
 * A leader's side of quiescence: when nothing is left to say in its group, it says so once and then
 * nothing more, and neither it nor its followers count time. One promise: rest touches liveness
 * only. Whoever was told to be quiet holds everything, knows it to be committed, and leans on what
 * the node's links say of the leader from then on.
 *
 *   awake ──all members that are live hold all, know it committed, and nothing is asked──▶ quiet
 *     ▲                                                                                      │
 *     └── a proposal, a question, a message, news of a member's node ◀───────────────────────┘
 */
import { isSamePosition, type Position } from '../base/position.js';
import type { NodeId } from '../base/units.js';
import type { Core } from './core.js';
import type { Progress } from './progress.js';
import { majorityOf } from './quorum.js';

/** What the driver knows of the other nodes. */
export type Surroundings = {
  /** The link to a node stands and is not silent. */
  readonly isLive: (nodeId: NodeId) => boolean;
  /** A member whose link is silent is left out when it has been behind for longer. */
  readonly ticksBehindMax: number;
  /** Many groups of this thread are awake: each rests as soon as it may. */
  readonly isCrowded: () => boolean;
};

type Settled = { readonly end: Position; readonly round: number; readonly sinceTick: number };

export class Rest {
  readonly #core: Core;
  readonly #members: ReadonlyMap<NodeId, Progress>;
  /** First round that found everything at `end` committed; who answered it knows that. */
  #settled: Settled | null = null;
  /** Whom the last beat told to be quiet; null while awake. */
  #told: readonly NodeId[] | null = null;

  constructor(core: Core, members: ReadonlyMap<NodeId, Progress>) {
    this.#core = core;
    this.#members = members;
  }

  /** Null while awake. */
  get told(): readonly NodeId[] | null {
    return this.#told;
  }

  /** False when it was awake. */
  wake(): boolean {
    if (this.#told === null) return false;
    this.#told = null;
    this.#settled = null;
    return true;
  }

  /** A heartbeat round begins. */
  onRound(round: number): void {
    const { log, nowTick } = this.#core;
    const { end } = log;
    if (!isSamePosition(log.commit, end)) this.#settled = null;
    else if (this.#settled === null || !isSamePosition(this.#settled.end, end)) {
      this.#settled = { end, round, sinceTick: nowTick };
    }
  }

  /** The group goes quiet: returns whom to tell, or null when it may not. */
  begin(surroundings: Surroundings): readonly NodeId[] | null {
    const quietTicks = surroundings.isCrowded() ? 0 : this.#core.config.knobs.quietTicks;
    const told = this.#isOwnSideSettled(quietTicks) ? this.#listeners(surroundings) : null;
    if (told === null) return null;
    this.#told = told;
    this.#core.quiets++;
    return told;
  }

  #isOwnSideSettled(quietTicks: number): boolean {
    const { log, nowTick, isHardStateDurable, hasWork } = this.#core;
    const settled = this.#settled;
    return (
      settled !== null &&
      nowTick - settled.sinceTick >= quietTicks &&
      isSamePosition(settled.end, log.end) &&
      isSamePosition(log.commit, log.end) &&
      isSamePosition(log.synced, log.end) &&
      isHardStateDurable &&
      !hasWork
    );
  }

  /** All members that are live; null when one of them is not settled, or too few are. */
  #listeners({ isLive, ticksBehindMax }: Surroundings): readonly NodeId[] | null {
    const { nowTick, voters } = this.#core;
    const told: NodeId[] = [];
    let votersHere = 1;
    for (const [nodeId, progress] of this.#members) {
      const isBehind = progress.isBehind(ticksBehindMax, nowTick);
      if (isLive(nodeId)) {
        // Who has only just come back would stay out of sync for as long as time stands still.
        if (!this.#isSettled(progress) || isBehind) return null;
        told.push(nodeId);
        if (progress.isVoter) votersHere++;
      } else if (!isBehind) return null;
    }
    return votersHere >= majorityOf(voters.length) ? told : null;
  }

  #isSettled(progress: Progress): boolean {
    const { log } = this.#core;
    const isReached = isSamePosition(progress.match, log.end) && progress.state === 'replicate';
    const hasAnswered = progress.ackedRound >= (this.#settled?.round ?? 0);
    return isReached && hasAnswered && progress.forgetful === 0;
  }
}
