/** A partition on a real log in memory. The test plays Raft and the transaction coordinator. */
import { ShardCounters } from '#src/observability/shard-counters.js';
import { crc32c } from '#src/native/crc32c.js';
import type {
  FetchOutcome,
  ProduceOptions,
  ProduceOutcome,
  TransactionMarker,
  TransactionVerifier,
} from '#src/partition/access.js';
import type { Rejection } from '#src/partition/incoming-batch.js';
import { Partition, type PartitionOptions } from '#src/partition/partition.js';
import { PartitionMeter } from '#src/partition/partition-meter.js';
import {
  openProducers,
  type ProducerRecoveryOptions,
  saveProducers,
} from '#src/partition/producers/producer-recovery.js';
import { VerificationContext } from '#src/partition/transactions/verification-queue.js';
import { CodecPool } from '#src/pool/codec-pool.js';
import {
  encodeBatch,
  readBatchHeader,
  stampLeader,
  TRANSACTIONAL_BIT,
} from '#src/records/batch.js';
import { MemoryDisk } from '#src/testing/memory-disk.js';
import { Bench, DIRECTORY, HandClock, TOPIC_ID } from '../../log/support.js';

export type Write = {
  readonly producerId?: number;
  readonly producerEpoch?: number;
  readonly baseSequence?: number;
  readonly attributes?: number;
  readonly count?: number;
};

/** The base offset or the error, once there is a response. */
export type Responses = (number | string)[];

export const V1 = { transaction: { transactionalId: 't', isImplicitAdd: false } };
export const V2 = { transaction: { transactionalId: 't', isImplicitAdd: true } };

export class Fixture {
  readonly disk = new MemoryDisk();
  readonly clock = new HandClock();
  /** While set, verifications wait here instead of succeeding at once. */
  verifications: ((refusal: Rejection | null) => void)[] | null = null;
  readonly #verify: TransactionVerifier = (_check, done) => {
    if (this.verifications === null) done(null);
    else this.verifications.push(done);
  };
  readonly verification = new VerificationContext(this.clock, this.#verify);
  readonly replica = {
    role: 'leader',
    isServing: true,
    isReadableFollower: true,
    leaderEpoch: 1,
    highWatermark: 0,
    cleanedOffset: 0,
    voters: [1],
    inSync: () => [1],
    setMinInSync: () => {},
    lacksSpace: () => false,
    blockingFollowers: () => [],
    confirmLeadership: (done: (isConfirmed: boolean) => void) => done(true),
    append: (bytes: Uint8Array, start: number, length: number) => {
      stampLeader(bytes, start, this.endOffset, 1);
      const header = readBatchHeader(bytes, start);
      this.partition.log.appendBatch(bytes, start, length, header);
      this.partition.appended(header, bytes, start);
      return header.baseOffset;
    },
  };
  partition: Partition;
  readonly #bench = new Bench(this.disk);
  readonly #limits: NonNullable<ProducerRecoveryOptions['limits']>;

  constructor(limits: ProducerRecoveryOptions['limits'] = {}) {
    this.#limits = limits;
    this.partition = this.#open(false);
    this.#bench.startEpoch(1);
  }

  get endOffset(): number {
    return this.partition.log.logEnd.offset;
  }

  get pagePaths(): string[] {
    const names = this.disk.list(DIRECTORY).filter((name) => name.endsWith('.aborted'));
    return names.map((name) => `${DIRECTORY}/${name}`);
  }

  produce(write: Write = {}, options: Partial<ProduceOptions> = V1): Responses {
    const records = Array.from({ length: write.count ?? 1 }, () => ({ value: Buffer.from('v') }));
    const producer = { producerId: 1, producerEpoch: 0, baseSequence: 0 };
    const bytes = encodeBatch(
      { ...producer, attributes: TRANSACTIONAL_BIT, ...write, records },
      crc32c,
    );
    const responses: Responses = [];
    const all = { acks: 0, timeoutMs: 5_000, ...options } as const;
    this.partition.produce(bytes, 0, bytes.length, all, collectInto(responses));
    // A front end reuses its buffer.
    bytes.fill(0);
    return responses;
  }

  end(marker: Partial<TransactionMarker> = {}): Responses {
    const responses: Responses = [];
    const producer = { producerId: 1, producerEpoch: 0, coordinatorEpoch: 0 };
    const decision = { isCommit: true, isEpochBumped: false, decidedAtMs: this.clock.nowMs++ };
    this.partition.appendMarker(
      { ...producer, ...decision, ...marker },
      5_000,
      collectInto(responses),
    );
    return responses;
  }

  commit(offset = this.endOffset): void {
    this.replica.highWatermark = offset;
    this.partition.committed(offset);
  }

  truncate(offset: number): void {
    this.partition.log.truncateTo({ offset, marks: 1 });
    this.partition.truncated(offset);
  }

  deleteBelow(logStartOffset: number): void {
    const at = this.partition.log.logEnd;
    this.partition.controlEntryCommitted({ kind: 'log-start', epoch: 1, at, logStartOffset });
    this.disk.drain();
  }

  /** Without the file of a clean stop, the state comes from the log, as after a crash. */
  restart(isCleanStop: boolean): void {
    if (isCleanStop) saveProducers(this.disk, this.partition.log, this.partition.producers);
    this.disk.drain();
    this.#bench.closeCleanly();
    this.partition = this.#open(isCleanStop);
  }

  fetch(offset: number, maxBytes = 1 << 20, isReadCommitted = true): FetchOutcome {
    const rack = { isLocal: true, nodeIds: [1] };
    const request = { offset, maxBytes, isReadCommitted, rack };
    return this.partition.fetchNow({ ...request, isFirst: true, currentLeaderEpoch: -1 });
  }

  #open(isCleanStop: boolean): Partition {
    const { disk, clock, verification } = this;
    const { log } = this.#bench.open({ isCleanStop, config: { segmentBytes: 1_000 } });
    const timestamps = { timestampBeforeMsMax: 1e15, timestampAfterMsMax: 1e15 };
    return new Partition({
      group: { topicId: TOPIC_ID, partition: 0 },
      topic: 'orders',
      isInternal: false,
      disk,
      log,
      clock,
      verification,
      replica: this.replica as unknown as PartitionOptions['replica'],
      producers: openProducers(disk, log, { isCleanStop, limits: this.#limits }),
      meter: new PartitionMeter(new ShardCounters(0), TOPIC_ID, clock),
      rules: { batchBytesMax: 10_000, isLogAppendTime: false, codec: null, ...timestamps },
      minInSync: 1,
      codecContext: { codecs: new CodecPool(), clock, queuedBytes: 0 },
      hasLargeBatches: () => true,
      events: { onCorruption: () => {} },
    });
  }
}

function collectInto(responses: Responses): (outcome: ProduceOutcome) => void {
  return ({ error, baseOffset }) => void responses.push(error ?? baseOffset);
}
