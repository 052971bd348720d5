/**
 * The leader's replication targets: the other voters and the learners, with one {@link Progress}
 * per node. Learners never count towards a quorum.
 *
 * A node with a replaced disk is a different voter. Its new directory becomes the replication
 * target, while the old one still counts as a voter that never responds.
 */
import { assert } from '../base/assert.js';
import { isSameVoter, type VoterId } from '../base/partition-key.js';
import type { Position } from '../base/position.js';
import type { NodeId } from '../base/units.js';
import type { Core } from './core.js';
import { Progress } from './progress.js';
import { majorityOf } from './quorum.js';
import type { Need } from './ready.js';

export class Peers {
  readonly #core: Core;
  readonly #byNode = new Map<NodeId, Progress>();
  /** One entry per voter; null represents this replica. */
  #voters: readonly (Progress | null)[] = [];

  /** `next`: where the first probes begin. */
  constructor(core: Core, next: Position) {
    this.#core = core;
    this.refresh(next);
  }

  get byNode(): ReadonlyMap<NodeId, Progress> {
    return this.#byNode;
  }

  get voters(): readonly (Progress | null)[] {
    return this.#voters;
  }

  /** Rebuilds the targets after the voters, target voters or learners changed. */
  refresh(next: Position): void {
    const { voters, learners, target, self } = this.#core;
    const wanted = new Map<NodeId, VoterId>();
    const all = [...voters, ...learners, ...(target?.voters ?? [])];
    for (const id of all) wanted.set(id.nodeId, id);
    wanted.delete(self.nodeId);
    for (const nodeId of this.#byNode.keys()) if (!wanted.has(nodeId)) this.#byNode.delete(nodeId);
    for (const id of wanted.values()) {
      if (this.of(id) === null) this.#byNode.set(id.nodeId, this.#newProgress(id, next));
    }
    this.#voters = voters.map((id) => {
      if (isSameVoter(id, self)) return null;
      return this.of(id) ?? this.#newProgress(id, next);
    });
    for (const progress of this.#byNode.values())
      progress.isVoter = this.#voters.includes(progress);
  }

  of(id: VoterId): Progress | null {
    const progress = this.#byNode.get(id.nodeId);
    return progress !== undefined && isSameVoter(progress.id, id) ? progress : null;
  }

  mustHave(id: VoterId): Progress {
    const progress = this.of(id);
    assert(progress !== null, 'every other member has a progress', { nodeId: id.nodeId });
    return progress;
  }

  /**
   * A voter is spare if the leader and the voters before it in replica order form a majority. Those
   * voters campaign first when the leader is lost, so the first candidate has the longest log.
   */
  needOf(progress: Progress): Need {
    if (!progress.isVoter) return 'copy';
    if (progress.state !== 'replicate') return 'majority';
    const { isVoter, config } = this.#core;
    let missing = majorityOf(this.#voters.length) - (isVoter ? 1 : 0);
    for (const voter of this.#voters) {
      if (missing === 0) return 'spare';
      if (voter === progress) break;
      if (voter?.isKeepingUp(config.tuning) === true) missing--;
    }
    return 'majority';
  }

  #newProgress(id: VoterId, next: Position): Progress {
    return new Progress(id, next, this.#core.nowTick);
  }
}
