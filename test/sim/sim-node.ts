/**
 * One simulated broker: the production shard, with its partitions, replicas, logs and write-ahead
 * log, on a disk in memory, with a life that can end at any moment. Every event is a turn of its
 * loop; while paused they wait. What the turn led to is judged at its end.
 */
import type { PartitionKey, VoterId } from '#src/base/partition-key.js';
import { Prng } from '#src/base/prng.js';
import type { LogRange } from '#src/log/log-types.js';
import { moveAside } from '#src/log/recovery/recovery-state.js';
import type { DataWal } from '#src/log/wal/data/data-wal.js';
import { Wal } from '#src/log/wal/state/wal.js';
import { WriteBehind } from '#src/log/disk/write-behind.js';
import type { Partition } from '#src/partition/partition.js';
import { Shard } from '#src/partition/shard/shard.js';
import { CodecPool } from '#src/pool/codec-pool.js';
import type { RaftMessage } from '#src/raft/messages.js';
import { PauseDetector } from '#src/replication/pause-detector.js';
import type { Keep, MemoryDisk } from '#src/testing/memory-disk.js';
import type { SentBatch } from './batches.js';
import type { Checker } from './checker.js';
import { type Coordination, NodeGroups } from './groups/node-groups.js';
import type { History } from './history.js';
import { leaderReads } from './leader-reads.js';
import { Majority } from './majority.js';
import type { Delivery, Network, Station } from './network.js';
import { NodeClock } from './node-clock.js';
import { NodeLinks } from './node-links.js';
import {
  type Answer,
  Requests,
  branchLogger,
  drainBatches,
  openBatches,
  isDiskTrouble,
  laterTurns,
  newDisk,
  readRanges,
  writeBehind,
} from './node-parts.js';
import { produceAt } from './node-produce.js';
import { NodeTurns } from './node-turns.js';
import { specOf, topicOf } from './node-config.js';
import { ReplicaWatch } from './replica-watch.js';
import type { LogKnobs, Plan } from './plan.js';
import { SyncPace } from './sync-pace.js';
import { Violation, type World } from './world.js';

export type SimGroup = {
  readonly index: number;
  readonly key: PartitionKey;
  readonly checker: Checker;
  readonly history: History;
};

export type SimNodeOptions = {
  readonly id: VoterId;
  readonly voters: readonly VoterId[];
  readonly groups: readonly SimGroup[];
  readonly plan: Plan;
  readonly world: World;
  readonly network: Network;
  readonly random: Prng;
  /** Null in a plan without consumer groups. */
  readonly coordination: Coordination | null;
  readonly others: () => readonly SimNode[];
  /** After a message left; armed faults listen. */
  readonly onSent: (node: SimNode, message: RaftMessage) => void;
};

const DIRECTORY = '/data';
const WAL = `${DIRECTORY}/wal`;
const OPEN_AGAIN_MS = 1_000;
const SCRUB_BYTES_PER_SECOND = 5 << 20;
const VISIT_TICKS = 5;

export class SimNode implements Station {
  readonly nodeId: number;
  readonly watches: ReplicaWatch[];
  id: VoterId;
  disk: MemoryDisk;
  life = 0;
  isUp = false;
  readonly syncPace: SyncPace;
  /** Of the topic, as this node knows it: who comes back begins with what it knew. */
  #durability: LogKnobs['durability'];
  /** Bits flipped on the disk, and nobody may have noticed. */
  isDamaged = false;
  isStranger = false;
  readonly #o: SimNodeOptions;
  readonly #clock: NodeClock;
  #shard: Shard | null = null;
  /** Null on a network of datagrams. */
  #links: NodeLinks | null = null;
  #ticks = 0;
  /** The group coordinators of this life. */
  coordinators: NodeGroups | null = null;
  #wal: Wal | null = null;
  #batches: DataWal | null = null;
  #files: WriteBehind | null = null;
  /** How the last life ended, as the next one is told. */
  #lastEnd: 'killed' | 'power' | 'clean' = 'killed';
  #gap = new PauseDetector(0, 0);
  #majority: Majority;
  readonly #turns: NodeTurns;
  readonly #requests = new Requests();

  constructor(options: SimNodeOptions) {
    const { id, random, world } = options;
    this.#o = options;
    this.id = id;
    this.nodeId = id.nodeId;
    this.#clock = new NodeClock(world, random);
    this.#durability = options.plan.log.durability;
    const { syncMsMin, syncMsMax } = options.plan;
    this.syncPace = new SyncPace({ world, random, syncMsMin, syncMsMax });
    const { seed, turnMsMax } = options.plan;
    this.#turns = new NodeTurns({
      world,
      random: new Prng(seed ^ (id.nodeId << 8)),
      turnMsMax,
      onBegin: () => this.#lookForGap(),
      onEnd: () => this.#endTurn(),
      survives: () => this.#survives(),
    });
    this.disk = newDisk(this, DIRECTORY);
    this.watches = options.groups.map((group) => new ReplicaWatch(this, group, options));
    this.#majority = new Majority(options.voters.length, options.plan.raft);
  }

  /** A disk error, not a bug, ended something here: the node is to be restarted. */
  get hasDiskFailed(): boolean {
    const hasWalFailed = this.#wal?.failure != null || this.#batches?.failure != null;
    return this.isUp && (hasWalFailed || this.watches.some((w) => w.hasDiskFailed));
  }

  partition(group: number): Partition | null {
    return this.watches[group]?.partition ?? null;
  }

  isLeading(group: number): boolean {
    return this.isUp && this.partition(group)?.replica.role === 'leader';
  }

  isServing(group: number): boolean {
    return this.isUp && !this.isPaused && (this.partition(group)?.replica.isServing ?? false);
  }

  /** False while the disk lets nobody start. No write may wait: it would be told of too early. */
  start(): boolean {
    const { plan, world, network, random, coordination } = this.#o;
    const files = writeBehind(this.disk, this.#clock, world);
    let wal: Wal;
    let batches: DataWal | undefined;
    let areBatchesLost = false;
    try {
      wal = Wal.open({ disk: files, directory: WAL, fileBytes: plan.log.walBytes });
      if (this.#lastEnd !== 'clean') areBatchesLost = this.#drainBatches(files);
      if (plan.log.batches !== null) {
        const options = { disk: files, directory: WAL };
        batches = openBatches(options, plan.log.batches, plan.seed + this.life);
      }
      files.finish();
    } catch (error) {
      if (!isDiskTrouble(error)) throw error;
      world.branch('cannot-start');
      this.disk.crash('all', random);
      return false;
    }
    this.life++;
    this.isUp = true;
    [this.#wal, this.#files, this.#batches] = [wal, files, batches ?? null];
    const nowMs = this.#clock.monotonicMs();
    this.#gap = new PauseDetector(plan.raft.electionTicksMin * plan.tickMs, nowMs);
    this.#majority = new Majority(this.#o.voters.length, plan.raft);
    this.#links = plan.network.kind === 'links' ? this.#makeLinks() : null;
    this.#shard = this.#makeShard(wal, files, areBatchesLost);
    if (coordination !== null) {
      this.coordinators = new NodeGroups(coordination, this, this.#clock);
    }
    this.#lastEnd = 'killed';
    for (const watch of this.watches) this.#open(watch, undefined);
    network.join(this);
    this.#tickLater();
    this.turn(nothing);
    return true;
  }

  /** True when something is damaged. */
  #drainBatches(disk: WriteBehind): boolean {
    const { world, groups } = this.#o;
    const keys = groups.map(({ key }) => key);
    const { batches, isDamaged } = drainBatches(disk, DIRECTORY, keys);
    if (batches > 0) world.branch(`batches-replayed-${this.#lastEnd}`);
    if (isDamaged) world.branch('batches-damaged');
    return isDamaged;
  }

  #makeLinks(): NodeLinks {
    const { world, network } = this.#o;
    return new NodeLinks({
      world,
      user: () => this.#shard,
      sendBeat: (to, frame) => network.sendBeat(this.nodeId, to, frame),
      close: (to) => network.close(this.nodeId, to),
    });
  }

  #makeShard(wal: Wal, disk: WriteBehind, areBatchesLost: boolean): Shard {
    const { plan, world, random } = this.#o;
    return new Shard({
      self: this.id,
      directory: DIRECTORY,
      disk,
      wal,
      batches: this.#batches ?? undefined,
      ...{ areBatchesLost, codecs: new CodecPool() },
      transport: {
        send: (_to, group, message, ranges) => this.#send(group, message, ranges),
      },
      liveness: this.#links ?? undefined,
      clock: this.#clock,
      random: random.fork(),
      tuning: {
        ...{ raft: plan.raft, tickMs: plan.tickMs, replicaLagMsMax: plan.replicaLagMsMax },
        manyActiveGroupsMin: plan.manyActiveGroupsMin,
      },
      logger: branchLogger(this.#o.world, this.nodeId),
      isCleanStop: this.#lastEnd === 'clean',
      isPageCacheLost: this.#lastEnd === 'power',
      freeBytesMin: 1,
      producerExpirationMs: () => Number.MAX_SAFE_INTEGER,
      retentionCheckMs: plan.log.retentionCheckMs,
      scrubIntervalMs: plan.log.scrubIntervalMs,
      ...{ scrubBytesPerSecond: SCRUB_BYTES_PER_SECOND, copyBytesPerSecond: 1 << 20 },
      readFromLeader: leaderReads(this, this.#o.others, this.#o.world, random.fork()),
      onLeadership: (partition) => this.coordinators?.leadershipChanged(partition),
      onCorruption: (group, from) => this.#reopen(group, from),
      wantTurn: laterTurns(world, this.#clock, () => this.turn(nothing)),
    });
  }

  /** As the broker does: a foreign folder is moved aside, what cannot be opened is tried again. */
  #open(watch: ReplicaWatch, suspectFrom: number | undefined): void {
    const { plan, world, voters } = this.#o;
    const shard = this.#shard;
    if (shard === null) return;
    const { key } = watch.group;
    const spec = { ...specOf(plan, this.#durability, key, voters), suspectFrom };
    try {
      const partition = shard.open(spec);
      watch.opened(partition);
      this.coordinators?.opened(partition);
    } catch (error) {
      if (!isDiskTrouble(error)) throw error;
      if ((error as { code?: string }).code === 'DIRECTORY_FOREIGN') {
        world.branch('moved-aside');
        moveAside(this.#files as WriteBehind, shard.folderOf(topicOf(key), key.partition));
        return this.#open(watch, suspectFrom);
      }
      world.branch('open-failed');
      const { life } = this;
      world.after(OPEN_AGAIN_MS, () => {
        if (life === this.life) this.turn(() => this.#open(watch, suspectFrom));
      });
    }
  }

  /** The cluster's metadata says so now; who is down hears of it later. */
  setDurability(durability: LogKnobs['durability']): void {
    this.turn(() => {
      if (durability === this.#durability) return;
      this.#durability = durability;
      this.#o.world.branch(`now-${durability}`);
      const { plan, voters } = this.#o;
      for (const { group, partition } of this.watches) {
        if (partition === null) continue;
        this.#shard?.reconfigure(specOf(plan, durability, group.key, voters));
      }
    });
  }

  /** False while the node cannot do it now. */
  reopen(group: number): boolean {
    const watch = this.watches[group];
    if (watch?.partition == null || this.isPaused || this.hasDiskFailed) return false;
    this.turn(() => this.#closeAndOpen(watch, undefined));
    return true;
  }

  #reopen(group: PartitionKey, from: number): void {
    const watch = this.watches[group.partition];
    if (watch === undefined) return;
    this.#o.world.branch('damage-found');
    this.#closeAndOpen(watch, from);
  }

  #closeAndOpen(watch: ReplicaWatch, suspectFrom: number | undefined): void {
    // What it committed in this turn, clients will hear at its end.
    watch.look();
    this.#shard?.close(watch.group.key);
    watch.closed();
    this.#open(watch, suspectFrom);
  }

  /** The process ends; `keep` says what of the disk's unsynced work survives. */
  crash(keep: Keep, random: Prng): void {
    if (!this.isUp) return;
    this.#o.world.note(`crash ${this.nodeId} ${keep}`);
    if (this.#files?.isBehind === true) this.#o.world.branch('killed-behind');
    if (keep !== 'all') for (const watch of this.watches) watch.powerLost();
    this.#end();
    this.#lastEnd = keep === 'all' ? 'killed' : 'power';
    this.disk.crash(keep, random);
  }

  /** False when the disk did not let it. */
  stopCleanly(): boolean {
    if (!this.isUp) return false;
    let isClean = true;
    try {
      this.#shard?.closeAll();
      this.#wal?.closeCleanly();
      this.#batches?.closeAbruptly();
      this.#files?.finish();
    } catch (error) {
      if (!isDiskTrouble(error)) throw error;
      isClean = false;
    }
    isClean &&= !this.disk.isDead;
    this.#end();
    this.#lastEnd = isClean ? 'clean' : 'killed';
    this.disk.crash('all', this.#o.random);
    return isClean;
  }

  /** A new disk, under the name that the founders gave or under another one. */
  wipe(directoryId: string): void {
    for (const watch of this.watches) watch.spoil(true);
    this.isStranger ||= directoryId !== this.id.directoryId;
    this.id = { nodeId: this.nodeId, directoryId };
    this.disk = newDisk(this, DIRECTORY);
    this.isDamaged = false;
  }

  get isPaused(): boolean {
    return this.#turns.isPaused;
  }

  pause(): void {
    this.#turns.isPaused = this.isUp;
  }

  resume(): void {
    if (this.isPaused) this.#turns.resume(() => this.#tick());
  }

  setClockRate(rate: number): void {
    this.#clock.setRate(rate);
  }

  onMessages(list: readonly Delivery[]): void {
    if (list.length > 1) this.#o.world.branch('several-in-a-frame');
    this.turn(() => {
      // The first ones may be too much for it.
      for (const each of list) if (this.isUp) this.#receive(each);
    });
  }

  #receive({ group, message, payload }: Delivery): void {
    this.#majority.heard(message.from.nodeId);
    this.#links?.heard(message.from.nodeId);
    const watch = this.watches[group.partition] as ReplicaWatch;
    const before = watch.term;
    this.#shard?.receive(group, message, payload, 0);
    const isUnchanged = message.type !== 'pre-vote' || watch.term === before;
    if (!isUnchanged) throw new Violation('R14', `a pre-vote changes the term of ${this.nodeId}`);
  }

  onLink(nodeId: number, isUp: boolean): void {
    this.turn(() => {
      this.#links?.on(nodeId, isUp);
      if (isUp) for (const watch of this.watches) watch.linkUp(nodeId);
    });
  }

  onHeartbeat(nodeId: number, frame: Buffer): void {
    this.turn(() => {
      this.#majority.heard(nodeId);
      this.#links?.onHeartbeat(nodeId, frame);
    });
  }

  /** A client's request in a turn of its own; `answer` is called once. */
  request<T>(work: (finish: Answer<T>) => void, answer: Answer<T>): void {
    if (!this.isUp) return answer(null);
    const finish = this.#requests.add(answer);
    this.turn(() => work(finish));
  }

  produce(group: number, batch: SentBatch, timeoutMs: number, answer: Answer): void {
    produceAt(this, this.#o.groups[group] as SimGroup, batch, timeoutMs, answer);
  }

  /** See {@link NodeTurns.tell}. */
  tell(how: () => void): void {
    this.#turns.tell(how);
  }

  /** An event in a turn of the loop: the clock first, then the event; see {@link NodeTurns}. */
  turn(run: () => void): void {
    if (this.isUp) this.#turns.run(run);
  }

  #lookForGap(): void {
    if (!this.#gap.check(this.#clock.monotonicMs())) return;
    this.#o.world.branch('gap');
    this.#shard?.resumedAfterPause();
  }

  #endTurn(): void {
    this.#shard?.turn();
    if (!this.disk.isDead) for (const watch of this.watches) watch.look();
  }

  /** A process that was killed in the middle of a write of this turn never said any of it. */
  #survives(): boolean {
    const { world, random } = this.#o;
    if (!this.disk.isDead) return this.isUp;
    world.fault('killed-in-write');
    this.crash('all', random);
    return false;
  }

  #end(): void {
    this.isUp = false;
    this.life++;
    this.#turns.drop();
    for (const watch of this.watches) watch.closed();
    this.#shard = null;
    this.#links = null;
    this.coordinators = null;
    this.#wal = null;
    this.#batches = null;
    this.#files = null;
    this.#requests.drop();
    this.#o.network.leave(this.nodeId);
  }

  #tickLater(): void {
    const { life } = this;
    const { world, plan } = this.#o;
    world.after(plan.tickMs / this.#clock.rate, () => {
      if (life !== this.life) return;
      if (!this.isPaused) this.#tick();
      this.#tickLater();
    });
  }

  #tick(): void {
    this.turn(() => {
      this.#links?.tick();
      this.#shard?.tick();
      if (++this.#ticks % VISIT_TICKS === 0) this.#shard?.visit(nothing);
      this.coordinators?.tick();
      this.#majority.tick();
    });
    for (const watch of this.watches) {
      if (this.isUp && !this.#majority.mayLead(watch)) {
        throw new Violation('R14', `node ${this.nodeId} leads on without a majority`);
      }
    }
  }

  #send(group: PartitionKey, message: RaftMessage, ranges: readonly LogRange[]): boolean {
    // A dead process says nothing.
    if (this.disk.isDead) return true;
    const { network, groups } = this.#o;
    const payload = readRanges(this.disk, ranges, this.#o.world);
    if (payload === null) return false;
    if (message.type === 'voted' && message.isGranted) {
      const { checker } = groups[group.partition] as SimGroup;
      if (this.isStranger) throw new Violation('R12', `stranger ${this.nodeId} votes`);
      checker.onVote(this.nodeId, message.term, message.to.nodeId);
    }
    const isSent = network.send(group, message, payload);
    this.#links?.said(message.to.nodeId);
    this.#o.onSent(this, message);
    return isSent;
  }
}

function nothing(): void {
  // Nobody needs to hear of it.
}
