/**
 * The leader's side of quiescence. An idle leader sends one final heartbeat, after which neither it
 * nor its followers count ticks. This affects only liveness: a quiescent follower holds the whole
 * log, knows it is committed, and relies on the node's failure detector to notice leader loss.
 *
 *     active ── all live members have committed everything, no pending work ──▶ quiescent
 *     active ◀── a proposal, a leadership check, a message or a link event ──── quiescent
 */
import { isSamePosition, type Position } from '../base/position.js';
import type { NodeId } from '../base/units.js';
import type { Core } from './core.js';
import type { Progress } from './progress.js';
import { majorityOf } from './quorum.js';

/** What the driver knows of the other nodes. */
export type QuiescenceContext = {
  /** The link to the node is open and not silent. */
  readonly isLive: (nodeId: NodeId) => boolean;
  /** An unreachable member stops blocking quiescence once it has lagged for this long. */
  readonly ticksBehindMax: number;
  /** Many groups on this thread are active, so each quiesces as early as possible. */
  readonly hasManyActiveGroups: () => boolean;
};

type Settled = { readonly end: Position; readonly round: number; readonly sinceTick: number };

export class Quiescence {
  readonly #core: Core;
  readonly #members: ReadonlyMap<NodeId, Progress>;
  /** The first heartbeat round that announced `end` as committed. */
  #settled: Settled | null = null;
  /** The followers notified of quiescence; null while active. */
  #notified: readonly NodeId[] | null = null;

  constructor(core: Core, members: ReadonlyMap<NodeId, Progress>) {
    this.#core = core;
    this.#members = members;
  }

  get notified(): readonly NodeId[] | null {
    return this.#notified;
  }

  /** Returns false if the group was already active. */
  wake(): boolean {
    if (this.#notified === null) return false;
    this.#notified = null;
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

  /** Enters quiescence and returns the followers to notify, or null if it is too early. */
  begin(context: QuiescenceContext): readonly NodeId[] | null {
    const quietTicks = context.hasManyActiveGroups() ? 0 : this.#core.config.tuning.quietTicks;
    const notified = this.#isOwnSideSettled(quietTicks) ? this.#liveFollowers(context) : null;
    if (notified === null) return null;
    this.#notified = notified;
    // Time stops now, so an absent member must not look recently active to a later check-quorum.
    const { nowTick, config } = this.#core;
    for (const [nodeId, progress] of this.#members) {
      if (!notified.includes(nodeId))
        progress.unheardSince(nowTick - config.tuning.electionTicksMax);
    }
    this.#core.quiescenceCount++;
    return notified;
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

  /** The live members; null if one has not caught up or they are not a majority. */
  #liveFollowers({ isLive, ticksBehindMax }: QuiescenceContext): readonly NodeId[] | null {
    const { nowTick, voters } = this.#core;
    const notified: NodeId[] = [];
    let votersHere = 1;
    for (const [nodeId, progress] of this.#members) {
      const isBehind = progress.isBehind(ticksBehindMax, nowTick);
      if (isLive(nodeId)) {
        // A follower that just reconnected would stay out of sync for as long as ticks are stopped.
        if (!this.#isSettled(progress) || isBehind) return null;
        notified.push(nodeId);
        if (progress.isVoter) votersHere++;
      } else if (!isBehind) return null;
    }
    return votersHere >= majorityOf(voters.length) ? notified : null;
  }

  #isSettled(progress: Progress): boolean {
    const { log } = this.#core;
    const isReached = isSamePosition(progress.match, log.end) && progress.state === 'replicate';
    const hasAnswered = progress.ackedRound >= (this.#settled?.round ?? 0);
    return isReached && hasAnswered && progress.recoveryNonce === 0;
  }
}
