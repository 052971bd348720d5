/**
 * Leadership transfer. Proposals stop while the target catches up and pending records commit, so
 * that producers get their acknowledgements and need not retry. Then the target receives
 * TimeoutNow. If the leader's disk delays the commit, TimeoutNow is sent after half an election
 * timeout anyway. The transfer is aborted after a full timeout, or when the target disconnects or
 * declines.
 */
import { isSamePosition } from '../base/position.js';
import type { NodeId } from '../base/units.js';
import type { Core } from './core.js';
import type { Progress } from './progress.js';

type Successor = {
  readonly progress: Progress;
  readonly patienceTick: number;
  readonly deadlineTick: number;
  /** TimeoutNow was sent. */
  isAsked: boolean;
};

export class Transfer {
  readonly #core: Core;
  #successor: Successor | null = null;

  constructor(core: Core) {
    this.#core = core;
  }

  get isUnderWay(): boolean {
    return this.#successor !== null;
  }

  begin(progress: Progress): void {
    const { nowTick, config } = this.#core;
    const { electionTicksMin } = config.tuning;
    const patienceTick = nowTick + (electionTicksMin >> 1);
    const deadlineTick = nowTick + electionTicksMin;
    this.#successor = { progress, patienceTick, deadlineTick, isAsked: false };
  }

  /** Sends TimeoutNow once the target has caught up and the log is committed. Called every turn. */
  maybeAsk(): void {
    const successor = this.#successor;
    if (successor === null || successor.isAsked) return;
    const { log, nowTick } = this.#core;
    const { id, match } = successor.progress;
    if (!isSamePosition(match, log.end)) return;
    if (!isSamePosition(log.commit, log.end) && nowTick < successor.patienceTick) return;
    successor.isAsked = true;
    this.#core.send(id, { type: 'timeout-now' });
  }

  tick(): void {
    const successor = this.#successor;
    if (successor === null || this.#core.nowTick < successor.deadlineTick) return;
    this.abandon(successor.progress.id.nodeId);
  }

  /** Aborts the transfer if this node is its target. */
  abandon(nodeId: NodeId): void {
    const to = this.#successor?.progress.id;
    if (to?.nodeId !== nodeId) return;
    this.#successor = null;
    this.#core.emit({ kind: 'transfer-abandoned', to });
  }
}
