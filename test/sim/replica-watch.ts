/**
 * What the checkers see of one replica on one node, over all its lives: its log's entries, whom it
 * calls leader, what it calls committed, and how it ended. Looked at after every turn, so a look
 * that finds nothing new costs a few comparisons.
 */
import { comparePositions, ORIGIN, type Position } from '#src/base/position.js';
import type { PartitionLog } from '#src/log/partition-log.js';
import type { Partition } from '#src/partition/partition.js';
import type { Ghost, Link, Witness } from './checker.js';
import { LogWatch } from './log-watch.js';
import { ReturnWatch } from './return-watch.js';
import type { SimGroup, SimNode, SimNodeOptions } from './sim-node.js';
import { Violation, type World } from './world.js';

const NO_LINKS: readonly Link[] = [];

export class ReplicaWatch implements Witness {
  readonly group: SimGroup;
  partition: Partition | null = null;
  readonly ghosts: Ghost[] = [];
  /** Ended by a disk error. */
  hasDiskFailed = false;
  readonly #node: SimNode;
  readonly #world: World;
  readonly #others: () => readonly SimNode[];
  #log: LogWatch | null = null;
  #committed: Position = ORIGIN;
  #ledTerm = -1;
  #isQuiet = false;
  readonly #returns: ReturnWatch;
  /** Its topic promises no more, or did not at some time. */
  readonly #isCached: boolean;

  constructor(node: SimNode, group: SimGroup, { world, others, plan }: SimNodeOptions) {
    this.#node = node;
    this.group = group;
    this.#world = world;
    this.#others = others;
    this.#returns = new ReturnWatch(node.nodeId);
    this.#isCached = plan.log.durability === 'cached';
  }

  get nodeId(): number {
    return this.#node.nodeId;
  }

  get isVoter(): boolean {
    return !this.#node.isStranger;
  }

  get term(): number {
    return this.partition?.replica.leaderEpoch ?? -1;
  }

  /** Also while the node is down: what its disk held when it went. */
  get links(): readonly Link[] {
    return this.#log?.links ?? NO_LINKS;
  }

  get durableEnd(): Position {
    if (this.#log === null) return ORIGIN;
    return this.#isCached ? this.#log.cachedEnd : this.#log.durableEnd;
  }

  /** Bits flipped here, and the scrub has not been everywhere since, or waits for a repair. */
  get mayBeRotten(): boolean {
    const scrub = this.partition?.log.scrub;
    return this.#node.isDamaged && (scrub === undefined || !scrub.isDone || scrub.finding !== null);
  }

  linkUp(nodeId: number): void {
    if (this.partition !== null) this.#returns.linkUp(nodeId, this.partition.replica);
  }

  opened(partition: Partition): void {
    const { log } = partition;
    this.partition = partition;
    const hadFailed = this.hasDiskFailed;
    this.hasDiskFailed = false;
    this.#ledTerm = -1;
    this.#isQuiet = false;
    if (log.isRecovering) this.#world.branch('forgetful');
    const { checker } = this.group;
    // A truncation that a failing disk broke off may stand though nobody was told of it.
    if (!this.#node.isDamaged && !hadFailed) this.#mustHoldAgain(log);
    this.#log = new LogWatch(this.nodeId, this.#node.disk, log, checker, this.#world, this.#log);
    this.#committed = log.logStart;
    const { logStart, logEnd } = log;
    this.#world.note(`open ${this.nodeId} ${JSON.stringify([logStart, logEnd])}`);
  }

  /** What a sound disk was told to keep is there again, even if the replica owns up to a loss. */
  #mustHoldAgain(log: PartitionLog): void {
    const before = this.#log?.durableEnd ?? ORIGIN;
    const isThere = comparePositions(before, log.logEnd) <= 0;
    if (isThere || this.#isCached) return;
    const ends = JSON.stringify({ before, now: log.logEnd, findings: log.findings });
    throw new Violation('R9', `node ${this.nodeId} lost what was durable: ${ends}`);
  }

  closed(): void {
    // The next open may find the damage, and give up what was durable when it was said.
    if (this.#node.isDamaged) this.spoil(false);
    this.partition = null;
  }

  /** The disk lost, or may have lost, what it held durably; what was said before still counts. */
  spoil(isWiped: boolean): void {
    this.ghosts.push({ links: [...this.links], durableEnd: this.durableEnd });
    if (isWiped) this.#log = null;
  }

  /** What the page cache held counts for what was said until now. */
  powerLost(): void {
    if (this.#isCached) this.spoil(false);
  }

  look(): void {
    const { partition } = this;
    if (partition === null || this.hasDiskFailed) return;
    const { replica } = partition;
    const isLeader = replica.role === 'leader';
    const term = replica.leaderEpoch;
    if (!isLeader) this.#ledTerm = -1;
    else if (this.#ledTerm !== term) {
      this.group.checker.onLeader(this, term);
      this.#ledTerm = term;
    }
    if (replica.isQuiescent !== this.#isQuiet) this.#onQuiescence(replica.isQuiescent, isLeader);
    const commit = replica.commitPosition;
    if (commit !== this.#committed && comparePositions(commit, this.#committed) > 0) {
      const from = this.#committed;
      this.#committed = commit;
      this.group.checker.onCommit(this, from, commit, term, isLeader, this.#everywhere());
    }
    if (isLeader) this.#returns.look(replica, (nodeId) => this.#heldBy(nodeId));
    if (replica.failure !== null) this.#onFailure(replica.failure);
  }

  /** The same replica on each node. */
  #everywhere(): readonly ReplicaWatch[] {
    return this.#others().map((node) => node.watches[this.group.index] as ReplicaWatch);
  }

  #heldBy(nodeId: number): readonly Position[] {
    const replica = this.#everywhere().find((watch) => watch.nodeId === nodeId);
    if (replica === undefined) return [];
    return [replica, ...replica.ghosts].map(({ durableEnd }) => durableEnd);
  }

  #onQuiescence(isQuiet: boolean, isLeader: boolean): void {
    this.#isQuiet = isQuiet;
    this.#world.branch(`${isQuiet ? 'quiet' : 'awake'}-${isLeader ? 'leader' : 'follower'}`);
    const isPartial = isQuiet && isLeader && this.#others().some((node) => !node.isUp);
    if (isPartial) this.#world.branch('quiet-without-one');
  }

  #onFailure(error: Error): void {
    // A checker that spoke within the replica's own turn.
    if (error instanceof Violation) throw error;
    const { code } = error as { code?: string };
    const isRot = code === 'CORRUPT' && this.#node.isDamaged;
    if (isRot) this.#world.branch('stopped-at-damage');
    if (code !== 'STORAGE_FAILED' && !isRot) {
      throw new Violation('assert', `node ${this.nodeId}: ${error.stack}`);
    }
    this.#world.branch('disk-failed');
    this.hasDiskFailed = true;
  }
}
