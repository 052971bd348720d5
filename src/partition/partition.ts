/**
 * A partition on its shard: validates produced batches, appends them through Raft and serves reads.
 * Every waiter completes exactly once. Runs on the shard thread.
 *
 * Invariant: `logStartOffset <= lastStableOffset <= highWatermark <= logEndOffset`.
 */
import { assert } from '../base/assert.js';
import type { Clock } from '../base/clock.js';
import { LograftError } from '../base/errors.js';
import { failStop } from '../base/fail-stop.js';
import { isHistoryTopic, isHoldingTopic, type PartitionKey } from '../base/partition-key.js';
import type { ControlEntry } from '../base/control-entry.js';
import { PARTITION_POLLS_MAX, PARTITION_PRODUCES_MAX } from '../base/limits.js';
import type { LeaderEpoch, MonotonicMs, NodeId, Offset, WallMs } from '../base/units.js';
import type { Disk } from '../log/disk/disk.js';
import type { PartitionLog } from '../log/partition-log.js';
import { BATCH_HEADER_BYTES, type BatchHeader, CONTROL_BIT, codecOf } from '../records/batch.js';
import type { RecordSummary } from '../records/record-scanner.js';
import { hasOnlyRetainedClears } from '../records/retained-clear.js';
import { type AbortedTransaction, readMarker } from '../records/transaction-marker.js';
import type { Replica } from '../replication/replica.js';
import {
  type DeleteOutcome,
  deleteFailure,
  type EpochEndResult,
  type Extent,
  type ExtentRequest,
  type FetchOutcome,
  type FetchRequest,
  type OffsetResult,
  type OffsetQuery,
  type LocalPartition,
  type PartitionError,
  type ReplicaStatus,
  type ProduceOptions,
  type ProduceOutcome,
  type ProducersResult,
  produceFailure,
  type TransactionalProducer,
  type TransactionMarker,
} from './access.js';
import { AckWaiters } from './ack-waiters.js';
import {
  type AppendRules,
  checkFormat,
  checkIncoming,
  checkReplicable,
  type IncomingBatch,
  isRejection,
  type Rejection,
  withoutBounds,
} from './incoming-batch.js';
import { LogStart } from './log-start.js';
import type { PartitionMeter } from './partition-meter.js';
import { type CorruptionListener, PartitionReads } from './partition-reads.js';
import { CodecQueue, type CodecQueueContext } from './codec-queue.js';
import {
  isTransactional,
  type ProducerState,
  type ProducerVerdict,
} from './producers/producer-state.js';
import { appendErrorOf } from './storage-code.js';
import { LogTransactions } from './transactions/log-transactions.js';
import { TransactionalWrites } from './transactions/transactional-writes.js';
import type { VerificationContext } from './transactions/verification-queue.js';
import { Waiters } from './waiters.js';

/** Null if a queue's limits allow the batch. Throws storage errors. */
export type PublishLimits = (
  partition: Partition,
  count: number,
  bytes: number,
) => ProduceOutcome | null;

export type PartitionOptions = {
  readonly group: PartitionKey;
  readonly topic: string;
  readonly isInternal: boolean;
  readonly disk: Disk;
  readonly log: PartitionLog;
  readonly replica: Replica;
  readonly producers: ProducerState;
  readonly clock: Clock;
  readonly meter: PartitionMeter;
  readonly rules: AppendRules;
  readonly minInSync: number;
  /** Without it, the disk counts as having space. */
  readonly space?: { readonly isLow: boolean; readonly moveReserveBytes: number } | undefined;
  readonly limits?: PublishLimits | undefined;
  readonly codecContext: CodecQueueContext;
  readonly verification: VerificationContext;
  /** Whether every node can receive batches above LEGACY_BATCH_BYTES_MAX. */
  readonly hasLargeBatches: () => boolean;
  /** Notified when a read finds corruption. */
  readonly events: CorruptionListener;
};

type Done = (outcome: ProduceOutcome) => void;

/** A symbol, so that only the partition's own check of a batch can set it. */
const IS_CLEAR = Symbol('the batch only clears retained messages');
type Admission = ProduceOptions & { readonly [IS_CLEAR]?: true };

/** Where a batch was appended. A duplicate's append time is unknown: -1. */
type Appended = {
  readonly baseOffset: Offset;
  readonly lastOffset: Offset;
  readonly logAppendTimeMs: WallMs;
};

export class Partition implements LocalPartition {
  readonly group: PartitionKey;
  readonly topic: string;
  readonly isInternal: boolean;
  readonly log: PartitionLog;
  readonly replica: Replica;
  readonly producers: ProducerState;
  /** Set by the coordinator of an internal partition, which has to see every marker. */
  markerWriter: ((marker: TransactionMarker, done: Done) => void) | null = null;
  readonly #clock: Clock;
  readonly #meter: PartitionMeter;
  readonly #space: PartitionOptions['space'];
  readonly #limits: PublishLimits | undefined;
  readonly #acks: AckWaiters;
  readonly #codecQueue: CodecQueue;
  readonly #hasLargeBatches: () => boolean;
  readonly #polls = new Waiters();
  /** Long polls for the last stable offset. */
  readonly #stablePolls = new Waiters();
  readonly #transactions: LogTransactions;
  readonly #verification: VerificationContext;
  /** Created on first use, because most partitions see no transaction. */
  #writes: TransactionalWrites | null = null;
  readonly #reads: PartitionReads;
  readonly #logStart: LogStart;
  #rules: AppendRules;
  #minInSync: number;
  #failure: string | null = null;

  constructor(options: PartitionOptions) {
    this.group = options.group;
    this.topic = options.topic;
    this.isInternal = options.isInternal;
    this.log = options.log;
    this.replica = options.replica;
    this.producers = options.producers;
    this.#clock = options.clock;
    this.#meter = options.meter;
    this.#rules = options.rules;
    this.#minInSync = options.minInSync;
    this.replica.setMinInSync(options.minInSync);
    this.#space = options.space;
    this.#limits = options.limits;
    const { log, replica } = options;
    this.#acks = new AckWaiters(replica);
    this.#codecQueue = new CodecQueue(options.codecContext);
    this.#hasLargeBatches = options.hasLargeBatches;
    this.#verification = options.verification;
    this.#transactions = new LogTransactions(options);
    this.#logStart = new LogStart({
      log,
      replica,
      onMoved: (offset) => this.#logStartMoved(offset),
    });
    this.#reads = new PartitionReads({
      log,
      replica,
      transactions: this.#transactions,
      hasFailed: () => this.#failure !== null,
      events: options.events,
    });
  }

  setRules(rules: AppendRules, minInSync: number): void {
    this.#rules = rules;
    this.#minInSync = minInSync;
    this.replica.setMinInSync(minInSync);
  }

  // --- produce -----------------------------------------------------------------------------

  /** Clients call the writing methods inside their boundaries, which must not contain an error. */
  produce(
    bytes: Uint8Array,
    start: number,
    length: number,
    options: ProduceOptions,
    done: Done,
  ): void {
    try {
      const codec = length < BATCH_HEADER_BYTES ? 0 : codecOf(bytes, start);
      const targetCodec = this.isInternal || this.#rules.codec === codec ? null : this.#rules.codec;
      const isClear =
        codec === 0 && this.replica.lacksSpace() && this.#isRetainedClear(bytes, start, length);
      const admission: Admission = isClear ? { ...options, [IS_CLEAR]: true } : options;
      if (codec === 0 && targetCodec === null && this.#codecQueue.isEmpty) {
        this.#admit(bytes, start, length, null, admission, done);
      } else {
        this.#enqueue(bytes.subarray(start, start + length), targetCodec, admission, done);
      }
    } catch (error) {
      throw failStop(error);
    }
  }

  #isRetainedClear(bytes: Uint8Array, start: number, length: number): boolean {
    if (this.isInternal) return false;
    const batch = checkIncoming(bytes, start, length, this.#rules, this.#clock.wallMs(), null);
    return !isRejection(batch) && hasOnlyRetainedClears(bytes, start);
  }

  /** The end of the headroom, which moves and retained clears leave to acks and snapshots. */
  get reserveBytes(): number {
    return this.#space?.moveReserveBytes ?? 0;
  }

  /** For a batch that has to be decompressed or recompressed, or that follows such a batch. */
  #enqueue(batch: Uint8Array, targetCodec: number | null, options: Admission, done: Done): void {
    const refusal = this.refusalOf(options);
    if (refusal !== null) return done(refusal);
    // max.message.bytes applies to the batch as it will be stored.
    const bytesMax = targetCodec === null ? this.#rulesFor(options).batchBytesMax : batch.length;
    const malformed = checkFormat(batch, 0, batch.length, bytesMax);
    if (malformed !== null) return done(produceFailure(malformed.error, malformed.message));
    this.#codecQueue.add(
      batch,
      targetCodec,
      (checked) => {
        if ('error' in checked) done(produceFailure(checked.error, checked.message));
        else this.#admit(checked.batch, 0, checked.batch.length, checked.summary, options, done);
      },
      this.#rules.level,
    );
  }

  #admit(
    bytes: Uint8Array,
    start: number,
    length: number,
    summary: RecordSummary | null,
    options: Admission,
    done: Done,
  ): void {
    const refusal = this.refusalOf(options);
    if (refusal !== null) {
      done(refusal);
      return;
    }
    const nowMs = this.#clock.wallMs();
    const batch =
      checkReplicable(length, this.#hasLargeBatches) ??
      checkIncoming(bytes, start, length, this.#rulesFor(options), nowMs, summary);
    if (isRejection(batch)) {
      done(produceFailure(batch.error, batch.message));
      return;
    }
    if (isTransactional(batch)) {
      this.#transactionalWrites.produce(
        bytes.subarray(start, start + length),
        batch,
        options,
        done,
      );
    } else if (this.#mayAppend(this.producers.check(batch), batch, options, done)) {
      this.#append(bytes, start, length, batch, options, done);
    }
  }

  /** The broker writes to a user's topic only to move messages, which it has checked beforehand. */
  #rulesFor({ isInternal }: ProduceOptions): AppendRules {
    return isInternal === true && !this.isInternal ? withoutBounds(this.#rules) : this.#rules;
  }

  /** Responds to a duplicate or a refused batch, and then returns false. */
  #mayAppend(
    verdict: ProducerVerdict,
    batch: IncomingBatch,
    options: ProduceOptions,
    done: Done,
  ): boolean {
    if (verdict === 'append') return true;
    if (typeof verdict !== 'string') {
      const { duplicate: baseOffset, lastOffset } = verdict;
      this.#acknowledge({ baseOffset, lastOffset, logAppendTimeMs: -1 }, options, done);
    } else {
      this.#refuseSequence(verdict, batch, done);
    }
    return false;
  }

  /**
   * Sequence errors are fatal to a client, and a deposed leader lacks the newest batches. So a
   * quorum confirms leadership first.
   */
  #refuseSequence(error: PartitionError, batch: IncomingBatch, done: Done): void {
    const refusal = produceFailure(error, describeSequence(error, batch));
    this.replica.confirmLeadership((isConfirmed) => {
      done(isConfirmed ? refusal : produceFailure('NOT_LEADER', null));
    });
  }

  /** Why an append is impossible now, or null. These errors are definite. */
  refusalOf(options: Admission): ProduceOutcome | null {
    const { replica } = this;
    if (this.#failure !== null) return produceFailure('STORAGE_FAILED', this.#failure);
    if (replica.role !== 'leader') return produceFailure('NOT_LEADER', null);
    const lacksSpace = replica.lacksSpace(options[IS_CLEAR] ? this.reserveBytes : Infinity);
    // The broker's own writes free space or finish what was accepted, so they use the headroom.
    if (lacksSpace && (options.isInternal !== true || isHistoryTopic(this.topic))) {
      return this.#lowDiskRefusal();
    }
    const isHeld = options.isHeld === true && isHoldingTopic(this.topic);
    if (this.isInternal && options.isInternal !== true && !isHeld) {
      return produceFailure('INVALID_RECORD', `${this.topic} is written by the broker only`);
    }
    if (this.#acks.size >= PARTITION_PRODUCES_MAX) {
      return produceFailure(
        'NOT_ENOUGH_REPLICAS',
        `${PARTITION_PRODUCES_MAX} produce requests are already pending`,
      );
    }
    if (options.acks === -1 && this.#minInSync > 1) {
      const inSync = replica.inSync().length;
      // As in Kafka, min.insync.replicas is capped at the replication factor.
      if (inSync < Math.min(this.#minInSync, replica.voters.length)) {
        const message = `${inSync} replicas in sync, min.insync.replicas is ${this.#minInSync}`;
        return produceFailure('NOT_ENOUGH_REPLICAS', message);
      }
    }
    return null;
  }

  /**
   * Why no new move may be planned to this partition, or null. A waiting message keeps its source
   * from being trimmed, so moves may use most of the headroom.
   */
  refusalOfMove(options: ProduceOptions): ProduceOutcome | null {
    const isExhausted = this.replica.lacksSpace(this.reserveBytes);
    return this.refusalOf(options) ?? (isExhausted ? this.#lowDiskRefusal() : null);
  }

  #lowDiskRefusal(): ProduceOutcome {
    const cause = `below log.free.bytes.min on node ${this.replica.lowVoters().join(', ')}`;
    return produceFailure('STORAGE_FULL', `too few replicas have free disk space (${cause})`);
  }

  /** Why a queue's limits refuse this many records and bytes, or null. */
  checkLimits(count: number, bytes: number): ProduceOutcome | null {
    try {
      return this.#limits?.(this, count, bytes) ?? null;
    } catch (error) {
      if (!(error instanceof LograftError)) throw error;
      return produceFailure('STORAGE_FAILED', error.message);
    }
  }

  #append(
    bytes: Uint8Array,
    start: number,
    length: number,
    batch: IncomingBatch,
    options: ProduceOptions,
    done: Done,
  ): void {
    // Checked last, so that the retry of the batch that filled a queue is still a duplicate.
    const full = options.isInternal ? null : this.checkLimits(batch.lastOffsetDelta + 1, length);
    if (full !== null) return done(full);
    let baseOffset: Offset;
    try {
      baseOffset = this.replica.append(bytes, start, length);
    } catch (error) {
      if (!(error instanceof LograftError)) throw error;
      done(produceFailure(appendErrorOf(error), error.message));
      return;
    }
    const lastOffset = baseOffset + batch.lastOffsetDelta;
    this.#meter.appended(length, baseOffset, lastOffset + 1);
    const logAppendTimeMs = this.#rules.isLogAppendTime ? batch.maxTimestamp : -1;
    this.#acknowledge({ baseOffset, lastOffset, logAppendTimeMs }, options, done);
  }

  /** Responds once the appended batch is as durable as `acks` requires. */
  #acknowledge(
    { baseOffset, lastOffset, logAppendTimeMs }: Appended,
    options: ProduceOptions,
    done: Done,
  ): void {
    const succeed = (): void => {
      done({
        error: null,
        baseOffset,
        logAppendTimeMs,
        logStartOffset: this.log.logStartOffset,
        message: null,
      });
    };
    const reached = options.acks === 1 ? this.replica.localSyncedOffset : this.#minInSyncOffset;
    if (options.acks === 0 || lastOffset < reached) {
      succeed();
      return;
    }
    const deadlineMs = this.#clock.monotonicMs() + options.timeoutMs;
    this.#acks.add({ acks: options.acks, target: lastOffset + 1, deadlineMs }, (how) => {
      if (how === 'reached') succeed();
      else done(produceFailure(how === 'timed-out' ? 'TIMED_OUT' : 'LEADER_LOST', null));
    });
  }

  deleteRecords(
    before: Offset | -1,
    timeoutMs: number,
    done: (outcome: DeleteOutcome) => void,
  ): void {
    try {
      if (this.#failure !== null) return done(deleteFailure('STORAGE_FAILED'));
      this.#logStart.deleteRecords(before, this.#clock.monotonicMs() + timeoutMs, done);
    } catch (error) {
      throw failStop(error);
    }
  }

  handOver(to: NodeId, done: (isTransferring: boolean) => void): void {
    try {
      done(this.#failure === null && this.replica.transferLeadership(to));
    } catch (error) {
      throw failStop(error);
    }
  }

  // --- transactions ------------------------------------------------------------------------

  /** A coordinator may append a batch for the producer during `done(null)`, and no later. */
  verifyTransaction(
    producer: TransactionalProducer,
    timeoutMs: number,
    done: (refusal: Rejection | null) => void,
  ): void {
    this.#transactionalWrites.verify(producer, timeoutMs, done);
  }

  appendMarker(marker: TransactionMarker, timeoutMs: number, done: Done): void {
    if (!this.isInternal) this.appendMarkerNow(marker, timeoutMs, done);
    else if (this.markerWriter === null) done(produceFailure('NOT_LEADER', null));
    else this.markerWriter(marker, done);
  }

  /** Bypasses {@link markerWriter}. Appends, if at all, before it returns. */
  appendMarkerNow(marker: TransactionMarker, timeoutMs: number, done: Done): void {
    try {
      this.#transactionalWrites.appendMarker(marker, timeoutMs, done);
    } catch (error) {
      throw failStop(error);
    }
  }

  get lastStableOffset(): Offset {
    return this.#transactions.lastStableOffset;
  }

  /** See {@link LogTransactions.abortedBetween}. */
  abortedBetween(from: Offset, to: Offset): AbortedTransaction[] {
    return this.#transactions.abortedBetween(from, to);
  }

  /** See {@link LogTransactions.capture}. */
  captureProducers(offset: Offset): Buffer {
    return this.#transactions.capture(offset);
  }

  get #transactionalWrites(): TransactionalWrites {
    this.#writes ??= new TransactionalWrites(this, this.#verification, {
      refusal: this.refusalOf.bind(this),
      mayAppend: this.#mayAppend.bind(this),
      append: (bytes, batch, options, done) =>
        this.#append(bytes, 0, bytes.length, batch, options, done),
    });
    return this.#writes;
  }

  // --- reads -------------------------------------------------------------------------------

  fetch(request: FetchRequest, done: (outcome: FetchOutcome) => void): void {
    done(this.#reads.fetch(request));
  }

  /** A synchronous {@link fetch} for callers on this shard. */
  fetchNow(request: FetchRequest): FetchOutcome {
    return this.#reads.fetch(request);
  }

  extent(request: ExtentRequest, done: (extent: Extent) => void): void {
    done(this.#reads.extent(request));
  }

  onAdvance(
    offset: Offset,
    wake: () => void,
    isFollowerAllowed = false,
    isReadCommitted = false,
  ): () => void {
    const { role, isServing } = this.replica;
    const isReadable = isServing || (isFollowerAllowed && this.replica.isReadableFollower);
    const isDue = isReadable
      ? this.#reads.readableEnd(isReadCommitted) > offset
      : role !== 'leader';
    // The state may have changed since the caller's fetch, which may have run on another shard.
    if (this.#failure !== null || isDue) {
      wake();
      return () => {};
    }
    // Above the limit, a long poll is not woken and runs into its timeout.
    if (this.#pollCount >= PARTITION_POLLS_MAX) return () => {};
    const polls = isReadCommitted ? this.#stablePolls : this.#polls;
    return polls.add(offset + 1, Number.POSITIVE_INFINITY, wake);
  }

  get #pollCount(): number {
    return this.#polls.size + this.#stablePolls.size;
  }

  offsetFor(
    query: OffsetQuery,
    currentLeaderEpoch: LeaderEpoch | -1,
    done: (result: OffsetResult) => void,
  ): void {
    this.#reads.offsetFor(query, currentLeaderEpoch, done);
  }

  epochEnd(
    leaderEpoch: LeaderEpoch,
    currentLeaderEpoch: LeaderEpoch | -1,
    done: (result: EpochEndResult) => void,
  ): void {
    done(this.#reads.epochEnd(leaderEpoch, currentLeaderEpoch));
  }

  describeProducers(done: (result: ProducersResult) => void): void {
    if (this.#failure !== null) return done({ error: 'STORAGE_FAILED', producers: [] });
    done({ error: null, producers: this.producers.status() });
  }

  // --- Raft events -------------------------------------------------------------------------

  /** The high watermark rose, or an elected leader began to serve. */
  committed(highWatermark: Offset): void {
    this.#meter.committed(highWatermark);
    this.producers.committed(highWatermark);
    this.#acks.committed(this.#minInSyncOffset);
    this.#polls.advance(highWatermark);
    if (this.#stablePolls.size > 0) this.#stablePolls.advance(this.lastStableOffset);
  }

  #logStartMoved(offset: Offset): void {
    this.#transactions.logStartMoved(offset);
    // Only whole segments are deleted, so this lets the next move free what this one has hidden.
    if (this.#space?.isLow === true && this.log.activeBaseOffset < offset) this.log.rollSegment();
    this.#stablePolls.advance(this.lastStableOffset);
  }

  /** With min.insync.replicas above a majority, acks can complete without a new commit. */
  drain(): void {
    this.replica.drain();
    if (this.#minInSync > 2 && this.#acks.size > 0) this.#acks.committed(this.#minInSyncOffset);
  }

  /** The offset that is committed and held by min.insync.replicas replicas. */
  get #minInSyncOffset(): Offset {
    const { highWatermark, voters } = this.replica;
    const wanted = Math.min(this.#minInSync, voters.length);
    // A majority already satisfies min.insync.replicas.
    if (this.#minInSync <= 2 || wanted * 2 <= voters.length + 1) return highWatermark;
    return Math.min(highWatermark, this.replica.offsetHeldBy(wanted));
  }

  /** The local synced offset advanced. */
  synced(): void {
    this.#acks.synced(this.replica.localSyncedOffset);
  }

  /** A batch was appended to the local log, as leader or follower. */
  appended(batch: Readonly<BatchHeader>, bytes: Uint8Array, start: number): void {
    const marker = (batch.attributes & CONTROL_BIT) === 0 ? null : readMarker(bytes, start);
    this.producers.applied(batch, batch.baseOffset, marker);
  }

  /** The log was truncated to `to`: rolls the producer state back. */
  truncated(to: Offset): void {
    this.#transactions.truncated(to);
  }

  /** Corrupt batches below `endOffset` were replaced with the leader's. Throws storage errors. */
  repaired(endOffset: Offset): void {
    this.#transactions.repaired(endOffset);
  }

  controlEntryCommitted(entry: ControlEntry): void {
    if (entry.kind !== 'log-start') return;
    assert(entry.logStartOffset !== undefined, 'a log-start entry has an offset');
    this.#logStart.committed(entry.logStartOffset);
  }

  /** On a follower, applies the leader's log start ahead of its control entry. */
  trimTo(leaderStartOffset: Offset): void {
    const offset = Math.min(leaderStartOffset, this.replica.highWatermark);
    if (offset > this.log.logStartOffset) this.#orFail(() => this.#logStart.committed(offset));
  }

  /** A storage error stops only this partition. */
  #orFail(change: () => void): void {
    try {
      change();
    } catch (error) {
      if (!(error instanceof LograftError)) throw error;
      this.failed(error.message);
    }
  }

  /** Completes the waiters that depended on the previous role. */
  roleChanged(): void {
    if (this.replica.role !== 'leader') {
      this.#meter.lost();
      this.#acks.fail();
      this.#logStart.fail();
    }
    this.#failHeldRequests();
  }

  /** Stops this partition after a storage error or a failed assertion. */
  failed(message: string): void {
    this.#failure ??= message;
    this.#acks.fail();
    this.#logStart.fail();
    this.#failHeldRequests();
  }

  #failHeldRequests(): void {
    this.#polls.fail();
    this.#stablePolls.fail();
    this.#writes?.leadershipChanged();
  }

  get failure(): string | null {
    return this.#failure;
  }

  /** Whether {@link expire} has pending work. */
  get hasWaiters(): boolean {
    return this.#acks.size > 0 || this.#logStart.isAwaited;
  }

  expire(nowMs: MonotonicMs): void {
    this.#acks.expire(nowMs);
    this.#polls.expire(nowMs);
    if (this.#logStart.isAwaited && this.#failure === null) {
      this.#orFail(() => this.#logStart.expire(nowMs));
    }
  }

  status(): ReplicaStatus {
    const { replica } = this;
    const blockedBy = replica.blockingFollowers();
    return {
      group: this.group,
      topic: this.topic,
      role: this.#failure === null ? replica.role : 'failed',
      leaderId: replica.leaderId,
      leaderEpoch: replica.leaderEpoch,
      isServing: replica.isServing,
      inSync: replica.inSync(),
      logStartOffset: this.log.logStartOffset,
      highWatermark: replica.highWatermark,
      lastStableOffset: this.lastStableOffset,
      openTransactionMs: this.producers.transactions.oldestAgeMs(this.#clock.monotonicMs()),
      logEndOffset: this.log.logEnd.offset,
      logBytes: this.log.sizeBytes,
      openProduces: this.#acks.size,
      openPolls: this.#pollCount,
      isQuiet: replica.isQuiescent,
      damagedFrom: (this.log.prefix.damage ?? this.log.scrub.finding)?.offset ?? -1,
      ...(blockedBy.length > 0 && { blockedBy }),
      failure: this.#failure ?? this.log.failure?.message ?? null,
    };
  }
}

function describeSequence(error: PartitionError, batch: IncomingBatch): string {
  const { producerId, producerEpoch, baseSequence } = batch;
  if (error === 'INVALID_TXN_STATE') {
    return `producer ${producerId} has an open transaction, but the batch is not transactional`;
  }
  return `producer ${producerId} epoch ${producerEpoch} sent sequence ${baseSequence}`;
}
