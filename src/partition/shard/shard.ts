/**
 * A shard: the partitions of one thread and the write-ahead logs they share. Changed partitions are
 * drained once per event loop iteration, so its input is written, synced and sent together. Nothing
 * here takes a lock.
 */
import { assert } from '../../base/assert.js';
import { holdsClientData, type PartitionKey } from '../../base/partition-key.js';
import { PartitionMap } from '../../base/partition-map.js';
import type { MonotonicMs, NodeId, Offset } from '../../base/units.js';
import { FileCache } from '../../log/disk/file-cache.js';
import { logConfigOf } from '../../log/log-config.js';
import { Repairs } from '../../observability/repairs.js';
import { ELECTION_REASONS, ShardCounters } from '../../observability/shard-counters.js';
import type { RaftMessage } from '../../raft/messages.js';
import type { RaftEvent } from '../../raft/ready.js';
import type { LinkHeartbeat } from '../../replication/transport/peer-frame.js';
import { ReplicationThrottle } from '../../replication/replication-throttle.js';
import { QuiescenceTracker } from '../../replication/quiescence-tracker.js';
import { DelayedAppends } from '../../replication/delayed-appends.js';
import { Replica, type ReplicaEvent } from '../../replication/replica.js';
import type { ReplicaStatus } from '../access.js';
import { CompactionScheduler } from '../compaction/compaction-scheduler.js';
import { appendRulesOf, minInSyncOf } from '../incoming-batch.js';
import { PendingConfirmations } from './pending-confirmations.js';
import { Partition } from '../partition.js';
import { PartitionMeter } from '../partition-meter.js';
import { SpaceReclaimer } from './space-reclaimer.js';
import { LaggingTrims } from './lagging-trims.js';
import { openLog } from './open-log.js';
import { saveProducers } from '../producers/producer-recovery.js';
import type { CodecQueueContext } from '../codec-queue.js';
import { ReplicaSnapshot } from '../producers/replica-snapshot.js';
import { VerificationContext } from '../transactions/verification-queue.js';
import { levelOf, ReplicaEventDispatcher, type ShardListener } from './replica-events.js';
import { RetentionScheduler } from './retention-scheduler.js';
import { Scrubber } from './scrubber.js';
import type { PartitionSpec, ShardOptions } from './shard-options.js';
import { ShardSpace } from './shard-space.js';

/** Nodes that may take over a stopping node's leaderships. `steady` ones are preferred. */
export type TransferTargets = {
  readonly all: readonly NodeId[];
  readonly steady: readonly NodeId[];
};

const DISK_CHECK_MS = 1_000;
/** With this many active groups, idle ones become quiescent at once to save heartbeats. */
const MANY_ACTIVE_GROUPS_MIN = 500;
const CHECKPOINT_MS = 30_000;
/** Checkpoints started per tick. A thousand at once would saturate the disk and block the loop. */
const CHECKPOINTS_PER_TICK = 4;
const CHECKPOINT_TICK_MS = 5;
const PRODUCER_EXPIRY_MS = 60_000;

export class Shard {
  readonly repairs: Repairs;
  readonly compaction: CompactionScheduler | undefined;
  readonly #options: ShardOptions;
  readonly #counters: ShardCounters;
  readonly #partitions = new PartitionMap<Partition>();
  /** Open files of all logs of this shard, bounded together. */
  readonly #files: FileCache;
  readonly #scrubber: Scrubber;
  #dirty: Partition[] = [];
  /** Partitions that need ticks, or have changed since the last {@link visit}. */
  readonly #awake = new Set<Partition>();
  readonly #quiet: QuiescenceTracker;
  readonly #copies: ReplicationThrottle;
  readonly #spares: DelayedAppends;
  readonly #confirmations = new PendingConfirmations();
  readonly #codecContext: CodecQueueContext;
  readonly #verification: VerificationContext;
  readonly #retention: RetentionScheduler;
  readonly #space: ShardSpace;
  readonly #laggingTrims: LaggingTrims;
  readonly #reclaimer: SpaceReclaimer;
  #isDiskHung = false;
  #nextDiskCheckMs: MonotonicMs = 0;
  #nextCheckpointMs: MonotonicMs;
  #nextExpiryMs: MonotonicMs;
  // Shared by all partitions, to save a closure each.
  readonly #hasManyActiveGroups = () =>
    this.#awake.size >= (this.#options.tuning.manyActiveGroupsMin ?? MANY_ACTIVE_GROUPS_MIN);
  readonly #hasHungDisk = () => this.#isDiskHung;
  readonly #listener: ShardListener = {
    roleChanged: (partition) => this.#roleChanged(partition),
    failed: (partition, error) => this.#failed(partition, error),
    damaged: (partition, offset) => this.#scrubber.found(partition, { kind: 'bad-header', offset }),
    dirty: (partition) => this.#markDirty(partition),
    quiet: ({ replica }, quiet) => this.#quiet.note(replica, quiet),
    event: ({ topic, group }, event) => this.#note(topic, group, event),
  };
  /** Partitions left in the current checkpoint pass. */
  #uncheckpointed: Partition[] = [];

  constructor(options: ShardOptions) {
    this.#options = options;
    this.#counters = options.counters ?? new ShardCounters(0);
    this.#files = new FileCache(options.disk, options.clock);
    this.#copies = new ReplicationThrottle(options.clock, options.copyBytesPerSecond);
    this.#spares = new DelayedAppends(options);
    this.repairs = new Repairs(options.clock, options.logger, this.#counters);
    this.#scrubber = new Scrubber({ ...options, repairs: this.repairs });
    this.#codecContext = { codecs: options.codecs, clock: options.clock, queuedBytes: 0 };
    this.#verification = new VerificationContext(options.clock, options.verifyTransaction);
    this.#space = new ShardSpace(options);
    this.#laggingTrims = new LaggingTrims(options);
    this.#reclaimer = new SpaceReclaimer(options);
    this.#retention = new RetentionScheduler(options, this.#space.lowDisks);
    this.compaction =
      options.compaction &&
      new CompactionScheduler({
        ...options,
        ...options.compaction,
        counters: this.#counters,
        repairs: this.repairs,
        copies: this.#copies,
        onCorruption: this.#listener.damaged,
      });
    this.#quiet = new QuiescenceTracker({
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

  get quiescentCount(): number {
    return this.#quiet.size;
  }

  /** No partition needs ticks. */
  get isIdle(): boolean {
    return this.#awake.size === 0;
  }

  find(group: PartitionKey): Partition | undefined {
    return this.#partitions.get(group);
  }

  /** A reader has found a corrupt batch at `offset`. */
  reportCorruption(partition: Partition, offset: Offset): void {
    this.#listener.damaged(partition, offset);
  }

  folderOf(topic: string, partition: number): string {
    return `${this.#options.directory}/${topic}-${partition}`;
  }

  /** Opens a local replica, and creates its folder if needed. */
  open(spec: PartitionSpec): Partition {
    assert(!this.#partitions.has(spec.group), 'a partition is opened once', spec.group);
    const { disk, wal, clock, self } = this.#options;
    const { group, topic } = spec;
    const directory = this.folderOf(topic, group.partition);
    const place = { directory, files: this.#files, repairs: this.repairs };
    const { log, producers } = openLog(this.#options, place, spec);
    const snapshot = new ReplicaSnapshot(log, producers);
    const events = new ReplicaEventDispatcher(this.#listener, snapshot);
    const replica = new Replica({
      group,
      self,
      voters: spec.voters,
      log,
      wal,
      transport: this.#options.transport,
      liveness: this.#options.liveness,
      hasManyActiveGroups: this.#hasManyActiveGroups,
      copies: this.#copies,
      spares: this.#spares,
      snapshots: snapshot,
      clock,
      random: this.#options.random.fork(),
      tuning: this.#options.tuning,
      lowDisks: this.#space.lowDisks,
      holdsClientData: holdsClientData(topic),
      isDiskHung: this.#hasHungDisk,
      durability: () => log.config.durability,
      events: events,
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
      space: this.#space,
      limits: this.#options.limits,
      codecContext: this.#codecContext,
      verification: this.#verification,
      hasLargeBatches: this.#options.hasLargeBatches ?? (() => false),
      events: events,
    });
    events.attach(partition);
    if (spec.wish != null) replica.setTargetVoters(spec.wish);
    this.#partitions.set(group, partition);
    this.#scrubber.add(partition);
    this.#markDirty(partition);
    return partition;
  }

  /** Applies new topic configs and target voters. */
  reconfigure({ group, configs, wish }: PartitionSpec): void {
    const partition = this.find(group);
    if (partition === undefined) return;
    if (wish != null) partition.replica.setTargetVoters(wish);
    partition.setRules(appendRulesOf(configs), minInSyncOf(configs));
    partition.log.setConfig(logConfigOf(partition.topic, configs));
  }

  /** Closes a replica whose folder is about to be deleted or moved; its files are left alone. */
  close(group: PartitionKey): void {
    const partition = this.find(group);
    if (partition === undefined) return;
    this.#partitions.delete(group);
    this.#awake.delete(partition);
    this.#scrubber.remove(partition);
    this.compaction?.remove(partition);
    partition.failed('the replica was removed');
    partition.replica.close();
    partition.log.closeAbruptly();
    this.#options.onLeadership(partition);
  }

  // --- events --------------------------------------------------------------------------------

  /** Delivers a Raft message. Its payload begins at `start` and is valid during the call only. */
  receive(group: PartitionKey, message: RaftMessage, bytes: Uint8Array, start: number): void {
    // Drop appends while the write buffer is nearly full, instead of blocking. The leader resends.
    const hasEntries = message.type === 'append' && message.slices.length > 0;
    if (hasEntries && this.#options.disk.isBufferNearlyFull) return;
    // A message for a replica that is not open yet is dropped too.
    this.find(group)?.replica.receive(message, bytes, start);
  }

  linkUp(nodeId: NodeId): void {
    for (const { replica } of this.#partitions.values()) replica.onLinkUp(nodeId);
  }

  /** The link closed after `silentTicks` ticks of silence. */
  linkDown(nodeId: NodeId, silentTicks = 0): void {
    for (const { replica } of this.#partitions.values()) replica.onLinkDown(nodeId, silentTicks);
  }

  /** The link is open but has been silent for `ticks`: the peer may be down. */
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

  /** The next link heartbeat for a shard of another node. */
  heartbeatFor(nodeId: NodeId, shard: number): LinkHeartbeat {
    return this.#quiet.heartbeat(nodeId, shard);
  }

  onHeartbeat(nodeId: NodeId, shard: number, beat: LinkHeartbeat): void {
    this.#quiet.onHeartbeat(nodeId, shard, beat);
  }

  /** The process was paused beyond the election timeout: leaders need a quorum's confirmation. */
  resumedAfterPause(): void {
    this.#confirmations.begin(this.#partitions.values());
  }

  /** Takes the free bytes of the nodes that are low on space, which then receive no leaderships. */
  setLowDisks(lowDisks: ReadonlyMap<NodeId, number>): void {
    this.#space.setPeers(lowDisks);
    // Check the local disk on the next tick.
    this.#nextDiskCheckMs = Number.NEGATIVE_INFINITY;
  }

  /** Ends an event loop iteration: writes, syncs and sends all changes together. */
  turn(): void {
    this.#spares.sendDue();
    while (this.#dirty.length > 0) {
      const dirty = this.#dirty;
      this.#dirty = [];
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
    this.#confirmations.tick();
    this.#verification.tick();
    this.#scrubber.tick();
    this.#checkDisk(nowMs);
    this.#retention.tick(nowMs, this.#partitions.values(), this.#awake);
    this.compaction?.tick(nowMs, this.#partitions.values(), this.#awake);
    this.#checkpoint(nowMs);
    if (nowMs >= this.#nextExpiryMs) this.#expireProducers(nowMs);
    this.turn();
  }

  /**
   * Visits the partitions that may have changed since the last call, and drops quiescent ones from
   * the active set.
   */
  visit(visitor: (partition: Partition) => void): void {
    for (const partition of this.#awake) {
      visitor(partition);
      const { replica, failure, hasWaiters } = partition;
      // Remove a failed partition from the heartbeat digest, so that its followers wake.
      if (failure !== null) this.#quiet.note(replica, null);
      if (failure !== null || !(replica.needsTicks || hasWaiters)) this.#awake.delete(partition);
    }
  }

  status(): ReplicaStatus[] {
    return [...this.#partitions.values()].map((partition) => partition.status());
  }

  /**
   * Prepares for shutdown: replicas stop campaigning and transfer leadership. Returns how many
   * transferable leaderships and candidacies remain.
   */
  retire({ all, steady }: TransferTargets): number {
    let leading = 0;
    for (const { replica } of this.#partitions.values()) {
      replica.retire();
      // A transfer to this node may have been in progress.
      if (replica.role === 'candidate') leading += 1;
      if (replica.role !== 'leader') continue;
      const isGiven = replica.transferLeadership(undefined, (nodeId) => steady.includes(nodeId));
      if (!isGiven) replica.transferLeadership(undefined, (nodeId) => all.includes(nodeId));
      leading += replica.followerProgress().some(({ id }) => all.includes(id.nodeId)) ? 1 : 0;
    }
    this.turn();
    return leading;
  }

  /** Forced recovery without these nodes. See {@link Replica.declareLost}. */
  forceRemoveNodes(nodeIds: readonly NodeId[]): void {
    for (const { replica } of this.#partitions.values()) replica.declareLost(nodeIds);
    this.turn();
  }

  /** Closes every log cleanly, so that the next start needs no scan. False if one had failed. */
  closeAll(): boolean {
    let isWhole = true;
    for (const partition of this.#partitions.values()) {
      const { failure, log, producers, replica } = partition;
      isWhole &&= failure === null && log.failure === null;
      this.compaction?.remove(partition);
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

  // --- internals -----------------------------------------------------------------------------

  /** A replica reports this once until it is drained. */
  #markDirty(partition: Partition): void {
    this.#awake.add(partition);
    this.#dirty.push(partition);
    this.#options.wantTurn();
  }

  #roleChanged(partition: Partition): void {
    partition.roleChanged();
    this.#options.onLeadership(partition);
  }

  #note(topic: string, group: PartitionKey, event: RaftEvent | ReplicaEvent): void {
    const { logger } = this.#options;
    if (event.kind === 'leader') {
      this.#counters.add('elections', ELECTION_REASONS.indexOf(event.reason));
      this.#options.onElected?.(topic, group, event.term, event.reason);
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

  /** An active shard measures on every tick: producers can fill the headroom in a second. */
  #checkDisk(nowMs: MonotonicMs): void {
    const isDue = nowMs >= this.#nextDiskCheckMs;
    if (!isDue && this.isIdle) return;
    const hasChanged = this.#space.measure();
    if (!isDue && !hasChanged) return;
    this.#nextDiskCheckMs = nowMs + DISK_CHECK_MS;
    if (this.#space.isLow || this.#isDiskHung) this.#transferLeaderships();
    if (this.#space.isLow) {
      this.#laggingTrims.step(this.#awake);
      this.#reclaimer.step(this.#partitions.values());
    }
    this.#space.maybeWarnOfBlocked(nowMs, this.#awake);
    if (!hasChanged || this.#space.isLow) return;
    for (const { replica } of this.#partitions.values()) replica.onSpaceAvailable();
  }

  /** Transfers all leaderships to nodes that have free space. */
  #transferLeaderships(): void {
    const mayLead = (nodeId: NodeId): boolean => !this.#space.lowDisks.has(nodeId);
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
    for (let left = CHECKPOINTS_PER_TICK; left > 0; left--) {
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
    const expirationMs = this.#options.producerExpirationMs();
    for (const { producers } of this.#partitions.values()) producers.expire(wallMs, expirationMs);
  }
}
