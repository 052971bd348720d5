/**
 * A shard: the partitions of one thread, their shared write-ahead log and their turn. Promise:
 * everything that arrived in one loop turn travels together, because Raft is drained once, at the
 * turn's end, for exactly the partitions that changed. Nothing here takes a lock. Shard thread.
 */
import { assert } from '../../base/assert.js';
import type { Clock } from '../../base/clock.js';
import type { GroupKey, VoterId } from '../../base/group.js';
import { GroupMap } from '../../base/group-map.js';
import type { Prng } from '../../base/prng.js';
import type { MonotonicMs, NodeId, Offset } from '../../base/units.js';
import type { BatchWal } from '../../log/wal/data/batch-wal.js';
import type { Disk } from '../../log/disk/disk.js';
import { FileCache } from '../../log/disk/file-cache.js';
import { logConfigOf } from '../../log/log-config.js';
import type { Wal } from '../../log/wal/state/wal.js';
import type { Logger } from '../../observability/logger.js';
import { Repairs } from '../../observability/repairs.js';
import { ELECTION_REASONS, ShardCounters } from '../../observability/shard-counters.js';
import type { RaftMessage } from '../../raft/messages.js';
import type { RaftEvent } from '../../raft/ready.js';
import type { VoterWish } from '../../raft/voter-change.js';
import type { Beat } from '../../replication/transport/peer-frame.js';
import { CopyBudget } from '../../replication/copy-budget.js';
import { QuietGroups } from '../../replication/quiet-groups.js';
import { SpareRounds } from '../../replication/spare-rounds.js';
import {
  type PeerLiveness,
  type PeerTransport,
  Replica,
  type ReplicaEvent,
  type ReplicationKnobs,
} from '../../replication/replica.js';
import type { PartitionFacts } from '../access.js';
import { appendRulesOf, minInSyncOf } from '../append-rules.js';
import { Doubts } from './doubts.js';
import { levelOf } from './event-level.js';
import type { ReadFromLeader } from './mender.js';
import { Partition } from '../partition.js';
import { PartitionMeter } from '../partition-meter.js';
import { openLog } from './open-log.js';
import { saveProducers } from '../producers/producer-recovery.js';
import type { BatchCodecs } from '../../records/batch-codecs.js';
import type { CodecQueueContext } from '../codec-queue.js';
import type { SegmentAge } from './expiry-check.js';
import { ReplicaSeed } from '../producers/replica-seed.js';
import { ReplicaWords, type ShardEars } from './replica-words.js';
import { RetentionRounds } from './retention-rounds.js';
import { Scrubber } from './scrubber.js';

/** What the cluster image says of one partition that lives here; `configs` are those in force. */
export type PartitionSpec = {
  readonly group: GroupKey;
  readonly topic: string;
  readonly isInternal: boolean;
  readonly configs: Readonly<Record<string, string>>;
  /** Who votes, as long as the partition's own log does not say otherwise. */
  readonly voters: readonly VoterId[];
  /** Who is to vote; null while nobody wishes for others than the founders. */
  readonly wish?: VoterWish | null | undefined;
  /** This node was not among the founders: see `PartitionLogOptions`. */
  readonly isLate?: boolean | undefined;
  /** What lies at or behind this offset is damaged: see {@link ShardOptions.onDamaged}. */
  readonly suspectFrom?: Offset | undefined;
};

/** Nodes that may lead what a closing one has led, and those among them that are asked first. */
export type Heirs = { readonly all: readonly NodeId[]; readonly steady: readonly NodeId[] };

export type ShardOptions = {
  readonly self: VoterId;
  /** The node's directory: partition folders lie in it. */
  readonly directory: string;
  readonly disk: Disk;
  readonly wal: Wal;
  /** Holds batches of `synced` topics; without it their segments are synced. */
  readonly batches?: BatchWal | undefined;
  /** Part of what it held was damaged at the start. */
  readonly areBatchesLost?: boolean | undefined;
  /** For topics that have a codec of their own. */
  readonly codecs: BatchCodecs;
  readonly segmentAge?: SegmentAge | undefined;
  /** Whether every node can receive batches above LEGACY_BATCH_BYTES_MAX; by default not. */
  readonly hasLargeBatches?: () => boolean;
  readonly transport: PeerTransport;
  /** What is known of the links to the other nodes: without it no partition goes quiet. */
  readonly liveness?: PeerLiveness | undefined;
  readonly clock: Clock;
  readonly random: Prng;
  readonly knobs: ReplicationKnobs;
  readonly logger: Logger;
  /** What others read; else it counts for itself. */
  readonly counters?: ShardCounters | undefined;
  readonly isCleanStop: boolean;
  readonly isPageCacheLost: boolean;
  /** log.free.bytes.min */
  readonly freeBytesMin: number;
  /** producer.id.expiration.ms */
  readonly producerExpirationMs: number;
  /** log.retention.check.interval.ms */
  readonly retentionCheckMs: number;
  /** replica.move.bytes.per.second, this shard's part */
  readonly copyBytesPerSecond: number;
  /** log.scrub.interval.ms */
  readonly scrubIntervalMs: number;
  /** log.scrub.bytes.per.second */
  readonly scrubBytesPerSecond: number;
  /** Without it a damaged replica gives up more than the damage. */
  readonly readFromLeader?: ReadFromLeader | undefined;
  /** Role, epoch or serving state of a partition changed. */
  readonly onLeadership: (partition: Partition) => void;
  /** Close the replica and open it again with `suspectFrom`: its peers will repair it. */
  readonly onDamaged: (group: GroupKey, from: Offset) => void;
  /** A turn is to end although no frame came (a sync, a timer, a port): soon, or after so long. */
  readonly wantTurn: (afterMs?: number) => void;
};

const DISK_CHECK_MS = 1_000;
/** So many that beats for nothing would cost what work needs. */
const CROWD_MIN = 500;
const CHECKPOINT_MS = 30_000;
/**
 * So many checkpoints a tick may begin, and for so long: a thousand at once would keep the disk
 * from everybody, and the node from its peers.
 */
const CHECKPOINTS_A_TICK = 4;
const CHECKPOINT_TICK_MS = 5;
const PRODUCER_EXPIRY_MS = 60_000;

export class Shard {
  /** What was damaged on this shard's disk and is right again. */
  readonly repairs: Repairs;
  readonly #options: ShardOptions;
  readonly #counters: ShardCounters;
  readonly #partitions = new GroupMap<Partition>();
  /** Open files of all logs of this shard, bounded together. */
  readonly #files: FileCache;
  readonly #scrubber: Scrubber;
  #dirty: Partition[] = [];
  readonly #isDirty = new Set<Partition>();
  /** All that count time, or have changed since the last {@link visit}. */
  readonly #awake = new Set<Partition>();
  readonly #quiet: QuietGroups;
  readonly #copies: CopyBudget;
  readonly #spares: SpareRounds;
  readonly #doubts = new Doubts();
  readonly #codecContext: CodecQueueContext;
  readonly #retention: RetentionRounds;
  #isDiskFull = false;
  #isDiskHung = false;
  #lowDisks: ReadonlySet<NodeId> = new Set();
  #nextDiskCheckMs: MonotonicMs = 0;
  #nextCheckpointMs: MonotonicMs;
  #nextExpiryMs: MonotonicMs;
  // One function for all partitions, not one for each.
  readonly #isCrowded = () => this.#awake.size >= (this.#options.knobs.crowdMin ?? CROWD_MIN);
  readonly #hasRoom = (nodeId: NodeId) => !this.#lowDisks.has(nodeId);
  readonly #hasHungDisk = () => this.#isDiskHung;
  readonly #mayNotTake = () => this.#isDiskFull;
  readonly #ears: ShardEars = {
    roleChanged: (partition) => this.#roleChanged(partition),
    failed: (partition, error) => this.#failed(partition, error),
    damaged: (partition, offset) => this.#scrubber.found(partition, { kind: 'bad-header', offset }),
    dirty: (partition) => this.#markDirty(partition),
    quiet: ({ replica }, quiet) => this.#quiet.note(replica, quiet),
    noted: ({ topic, group }, event) => this.#note(topic, group, event),
  };
  /** Whose checkpoints the present pass has still to look at. */
  #uncheckpointed: Partition[] = [];

  constructor(options: ShardOptions) {
    this.#options = options;
    this.#counters = options.counters ?? new ShardCounters(0);
    this.#files = new FileCache(options.disk, options.clock);
    this.#copies = new CopyBudget(options.clock, options.copyBytesPerSecond);
    this.#spares = new SpareRounds(options);
    this.repairs = new Repairs(options.clock, options.logger, this.#counters);
    this.#scrubber = new Scrubber({ ...options, repairs: this.repairs });
    this.#codecContext = { codecs: options.codecs, clock: options.clock, queuedBytes: 0 };
    this.#retention = new RetentionRounds(options);
    this.#quiet = new QuietGroups({
      self: options.self.nodeId,
      shardAt: (nodeId, group) => options.liveness?.shardAt(nodeId, group) ?? 0,
      onWoken: (peer, groups, why) => options.logger.info({ peer, groups }, `quiet groups ${why}`),
    });
    const nowMs = options.clock.monotonicMs();
    this.#nextCheckpointMs = nowMs + CHECKPOINT_MS;
    this.#nextExpiryMs = nowMs + PRODUCER_EXPIRY_MS;
  }

  get partitions(): IterableIterator<Partition> {
    return this.#partitions.values();
  }

  /** Groups in which nothing happens, and which cost nothing. */
  get quietCount(): number {
    return this.#quiet.size;
  }

  /** No group counts time. */
  get isCalm(): boolean {
    return this.#awake.size === 0;
  }

  find(group: GroupKey): Partition | undefined {
    return this.#partitions.get(group);
  }

  folderOf(topic: string, partition: number): string {
    return `${this.#options.directory}/${topic}-${partition}`;
  }

  /** Opens a replica of this node, making its folder when there is none. */
  open(spec: PartitionSpec): Partition {
    assert(!this.#partitions.has(spec.group), 'a partition is opened once', spec.group);
    const { disk, wal, clock, self } = this.#options;
    const { group, topic } = spec;
    const directory = this.folderOf(topic, group.partition);
    const place = { directory, files: this.#files, repairs: this.repairs };
    const { log, producers } = openLog(this.#options, place, spec);
    const seed = new ReplicaSeed(log, producers);
    const words = new ReplicaWords(this.#ears, seed);
    const replica = new Replica({
      group,
      self,
      voters: spec.voters,
      log,
      wal,
      transport: this.#options.transport,
      liveness: this.#options.liveness,
      isCrowded: this.#isCrowded,
      copies: this.#copies,
      spares: this.#spares,
      snapshots: seed,
      clock,
      random: this.#options.random.fork(),
      knobs: this.#options.knobs,
      hasRoom: this.#hasRoom,
      isDiskHung: this.#hasHungDisk,
      durability: () => log.config.durability,
      events: words,
    });
    const partition = new Partition({
      group,
      topic,
      isInternal: spec.isInternal,
      disk,
      log,
      replica,
      producers,
      clock,
      meter: new PartitionMeter(this.#counters, group.topicId, clock),
      rules: appendRulesOf(spec.configs),
      minInSync: minInSyncOf(spec.configs),
      isDiskFull: this.#mayNotTake,
      codecContext: this.#codecContext,
      hasLargeBatches: this.#options.hasLargeBatches ?? (() => false),
      events: words,
    });
    words.reach(partition);
    if (spec.wish != null) replica.setWish(spec.wish);
    this.#partitions.set(group, partition);
    this.#scrubber.add(partition);
    this.#markDirty(partition);
    return partition;
  }

  /** New topic configs in force, and maybe other replicas wished for. */
  reconfigure({ group, configs, wish }: PartitionSpec): void {
    const partition = this.find(group);
    if (partition === undefined) return;
    if (wish != null) partition.replica.setWish(wish);
    partition.setRules(appendRulesOf(configs), minInSyncOf(configs));
    partition.log.setConfig(logConfigOf(partition.topic, configs));
  }

  /** Closes a replica whose folder is about to be deleted or moved; its files are left alone. */
  close(group: GroupKey): void {
    const partition = this.find(group);
    if (partition === undefined) return;
    this.#partitions.delete(group);
    this.#awake.delete(partition);
    this.#scrubber.remove(partition);
    partition.failed('the replica was removed');
    partition.replica.close();
    partition.log.closeAbruptly();
    this.#options.onLeadership(partition);
  }

  // --- what comes in -------------------------------------------------------------------------

  /** A message from a link; its payload begins at `start` and is good for the call only. */
  receive(group: GroupKey, message: RaftMessage, bytes: Uint8Array, start: number): void {
    // A disk that stands still must not hold up the loop: as if it were lost, it comes again.
    const hasEntries = message.type === 'append' && message.slices.length > 0;
    if (hasEntries && this.#options.disk.isCrowded) return;
    // A replica that the image has not named yet: Raft says it again.
    this.find(group)?.replica.receive(message, bytes, start);
  }

  linkUp(nodeId: NodeId): void {
    for (const { replica } of this.#partitions.values()) replica.onLinkUp(nodeId);
  }

  /** The link closed, after so many ticks in which nothing came over it. */
  linkDown(nodeId: NodeId, silentTicks = 0): void {
    for (const { replica } of this.#partitions.values()) replica.onLinkDown(nodeId, silentTicks);
  }

  /** A link stands, but nothing came over it for so long: its node may be gone. */
  linkSilent(nodeId: NodeId, ticks: number): void {
    for (const { replica } of this.#partitions.values()) replica.onLinkSilent(nodeId, ticks);
  }

  /** A shard of a live node is blocked. Quiescent partitions have no timeout to extend. */
  peerStalled(nodeId: NodeId, shard: number): void {
    for (const { replica, group } of this.#awake) {
      if (this.#options.liveness?.shardAt(nodeId, group) === shard) replica.onPeerStalled(nodeId);
    }
  }

  /** While its disk is hung, a shard transfers its leaderships and does not campaign. */
  setDiskHung(isHung: boolean): void {
    if (isHung === this.#isDiskHung) return;
    this.#isDiskHung = isHung;
    this.#nextDiskCheckMs = Number.NEGATIVE_INFINITY;
    if (isHung) this.#options.logger.error({}, 'disk is hung: transferring leaderships');
    else this.#options.logger.info({}, 'disk responds again');
  }

  /** What the next beat to a shard of another node says. */
  beatFor(nodeId: NodeId, shard: number): Beat {
    return this.#quiet.beat(nodeId, shard);
  }

  onBeat(nodeId: NodeId, shard: number, beat: Beat): void {
    this.#quiet.heard(nodeId, shard, beat);
  }

  /** The process stood still for longer than an election: lead nothing until a quorum confirms. */
  resumedAfterGap(): void {
    this.#doubts.begin(this.#partitions.values());
  }

  /** Nodes whose disk has no room now: they are handed no leader, and this one keeps none. */
  setLowDisks(nodeIds: Iterable<NodeId>): void {
    this.#lowDisks = new Set(nodeIds);
    // Produce is refused by the same turn that hands over.
    this.#nextDiskCheckMs = Number.NEGATIVE_INFINITY;
  }

  /** Ends a turn: whatever changed is written, synced and sent, all of it together. */
  turn(): void {
    this.#spares.sendDue();
    while (this.#dirty.length > 0) {
      const dirty = this.#dirty;
      this.#dirty = [];
      this.#isDirty.clear();
      for (const partition of dirty) partition.drain();
    }
    this.#options.disk.endTurn();
  }

  /** Every TICK_MS. */
  tick(): void {
    const nowMs = this.#options.clock.monotonicMs();
    this.#files.beginTurn();
    this.#options.wal.tick();
    this.#options.batches?.tick();
    for (const partition of this.#awake) {
      if (partition.failure === null) partition.replica.tick();
      partition.expire(nowMs);
    }
    this.#doubts.tick();
    this.#scrubber.tick();
    if (nowMs >= this.#nextDiskCheckMs) this.#checkDisk(nowMs);
    this.#retention.tick(nowMs, this.#partitions.values(), this.#awake);
    this.#checkpoint(nowMs);
    if (nowMs >= this.#nextExpiryMs) this.#expireProducers(nowMs);
    this.turn();
  }

  /**
   * Now and then, after a turn: shows all partitions in which something may have changed since the
   * last time. Those that are quiet are not looked at again until they wake.
   */
  visit(look: (partition: Partition) => void): void {
    for (const partition of this.#awake) {
      look(partition);
      const { replica, failure, hasWaiters } = partition;
      // A partition that failed speaks no more, whatever its replica could.
      if (failure !== null) this.#quiet.note(replica, null);
      if (failure !== null || !(replica.needsTicks || hasWaiters)) this.#awake.delete(partition);
    }
  }

  facts(): PartitionFacts[] {
    return [...this.#partitions.values()].map((partition) => partition.facts());
  }

  /**
   * The node is about to close: its replicas lead no more than they must, and hand over to an heir.
   * Returns how many still lead, or are about to, and could move.
   */
  retire({ all, steady }: Heirs): number {
    let leading = 0;
    for (const { replica } of this.#partitions.values()) {
      replica.retire();
      // Another node may have been handing over to this one when it was told to close.
      if (replica.role === 'candidate') leading += 1;
      if (replica.role !== 'leader') continue;
      const isGiven = replica.transferLeadership(undefined, (nodeId) => steady.includes(nodeId));
      if (!isGiven) replica.transferLeadership(undefined, (nodeId) => all.includes(nodeId));
      leading += replica.followerProgress().some(({ id }) => all.includes(id.nodeId)) ? 1 : 0;
    }
    this.turn();
    return leading;
  }

  /** These nodes never come back; see {@link Replica.giveUp}. */
  giveUp(nodeIds: readonly NodeId[]): void {
    for (const { replica } of this.#partitions.values()) replica.giveUp(nodeIds);
    this.turn();
  }

  /** Closes every log so that the next start need not scan it; false where one had failed. */
  closeAll(): boolean {
    let isWhole = true;
    for (const partition of this.#partitions.values()) {
      const { failure, log, producers, replica } = partition;
      isWhole &&= failure === null && log.failure === null;
      partition.failed('the broker is closing');
      replica.close();
      saveProducers(this.#options.disk, log, producers);
      log.closeCleanly();
    }
    this.#partitions.clear();
    this.#awake.clear();
    this.#dirty = [];
    return isWhole;
  }

  // --- within --------------------------------------------------------------------------------

  #markDirty(partition: Partition): void {
    this.#awake.add(partition);
    if (this.#isDirty.has(partition)) return;
    this.#isDirty.add(partition);
    this.#dirty.push(partition);
    this.#options.wantTurn();
  }

  #roleChanged(partition: Partition): void {
    partition.roleChanged();
    this.#options.onLeadership(partition);
  }

  #note(topic: string, group: GroupKey, event: RaftEvent | ReplicaEvent): void {
    const { logger } = this.#options;
    if (event.kind === 'leader') {
      this.#counters.add('elections', ELECTION_REASONS.indexOf(event.reason));
    }
    const fields = { topic, partition: group.partition, ...event };
    logger[levelOf(event)](fields, 'raft');
  }

  #failed(partition: Partition, error: Error): void {
    const { topic, group } = partition;
    this.#options.logger.error({ topic, ...group, error: error.message }, 'partition stopped');
    partition.failed(error.message);
    this.#options.onLeadership(partition);
  }

  #checkDisk(nowMs: MonotonicMs): void {
    const { disk, directory, freeBytesMin, logger } = this.#options;
    this.#nextDiskCheckMs = nowMs + DISK_CHECK_MS;
    const freeBytes = disk.freeBytes(directory);
    const isFull = freeBytes < freeBytesMin;
    if (isFull || this.#isDiskHung) this.#handOver();
    if (isFull === this.#isDiskFull) return;
    this.#isDiskFull = isFull;
    if (isFull) logger.error({ freeBytes, freeBytesMin }, 'disk almost full: produce is refused');
    else {
      logger.info({ freeBytes, freeBytesMin }, 'disk has room again: produce is taken');
      for (const { replica } of this.#partitions.values()) replica.roomAgain();
    }
  }

  /** Who must refuse produce leads nothing that somebody with room could lead. */
  #handOver(): void {
    const mayLead = (nodeId: NodeId): boolean => !this.#lowDisks.has(nodeId);
    for (const { replica, failure } of this.#partitions.values()) {
      if (failure === null) replica.transferLeadership(undefined, mayLead);
    }
  }

  #checkpoint(nowMs: MonotonicMs): void {
    if (nowMs >= this.#nextCheckpointMs) {
      this.#nextCheckpointMs = nowMs + CHECKPOINT_MS;
      if (this.#uncheckpointed.length === 0) this.#uncheckpointed = [...this.#partitions.values()];
    }
    if (this.#uncheckpointed.length === 0) return;
    const { clock, batches } = this.#options;
    for (let left = CHECKPOINTS_A_TICK; left > 0; left--) {
      if (clock.monotonicMs() - nowMs > CHECKPOINT_TICK_MS) return;
      const partition = this.#uncheckpointed.pop();
      if (partition === undefined) break;
      const isHere = this.find(partition.group) === partition && partition.failure === null;
      if (isHere) partition.log.checkpoint();
    }
    if (this.#uncheckpointed.length === 0) batches?.reclaim();
  }

  #expireProducers(nowMs: MonotonicMs): void {
    this.#nextExpiryMs = nowMs + PRODUCER_EXPIRY_MS;
    const wallMs = this.#options.clock.wallMs();
    for (const { producers } of this.#partitions.values()) producers.expire(wallMs);
  }
}
