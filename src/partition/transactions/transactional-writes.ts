/**
 * Admits transactional batches and markers on the leader: which batches need verification, and with
 * which sequence an unknown producer may begin (KIP-890). Runs on the shard thread.
 */
import type { Clock } from '../../base/clock.js';
import { copyBytes } from '../../base/copy-bytes.js';
import type { PartitionKey } from '../../base/partition-key.js';
import { crc32c } from '../../native/crc32c.js';
import { readBatchHeader } from '../../records/batch.js';
import { encodeMarker } from '../../records/transaction-marker.js';
import {
  type ProduceOptions,
  type ProduceOutcome,
  produceFailure,
  type TransactionalProducer,
  type TransactionMarker,
} from '../access.js';
import { type IncomingBatch, retriable } from '../incoming-batch.js';
import type { ProducerBatch, ProducerState, ProducerVerdict } from '../producers/producer-state.js';
import { checkMarker } from './marker-check.js';
import {
  type HeldWrite,
  type VerificationContext,
  VerificationQueue,
} from './verification-queue.js';

/** Per partition. Their producers cannot be evicted. */
const OPEN_TRANSACTIONS_MAX = 10_000;
const FIRST_BATCHES_MAX = 1_024;
/** A request's timeout is meant for replication, and may be 0. */
const VERIFICATION_MS_MIN = 1_000;

type Owner = {
  readonly group: PartitionKey;
  readonly topic: string;
  readonly producers: ProducerState;
};

type Done = (outcome: ProduceOutcome) => void;

/** The steps of the partition that plain writes take too. */
type AppendPath = {
  /** Why an append is impossible now, or null. */
  refusal(options: ProduceOptions): ProduceOutcome | null;
  /** Responds to a duplicate or a refused batch, and then returns false. */
  mayAppend(
    verdict: ProducerVerdict,
    batch: IncomingBatch,
    options: ProduceOptions,
    done: Done,
  ): boolean;
  append(bytes: Uint8Array, batch: IncomingBatch, options: ProduceOptions, done: Done): void;
};

export class TransactionalWrites {
  readonly #owner: Owner;
  readonly #clock: Clock;
  readonly #path: AppendPath;
  readonly #queue: VerificationQueue;
  /**
   * The lowest batch that each unknown producer has sent. If its verification fails, a later batch
   * must not overtake the retry.
   */
  readonly #firstBatches = new Map<number, ProducerBatch>();

  constructor(owner: Owner, context: VerificationContext, path: AppendPath) {
    this.#owner = owner;
    this.#clock = context.clock;
    this.#path = path;
    this.#queue = new VerificationQueue(context);
  }

  /** Takes a valid batch. One that has to wait for verification is copied. */
  produce(bytes: Uint8Array, batch: IncomingBatch, options: ProduceOptions, done: Done): void {
    if (options.isInternal !== true) this.#admit(bytes, batch, options, done);
    else if (this.#owner.producers.isFenced(batch))
      done(produceFailure('INVALID_PRODUCER_EPOCH', null));
    else this.#path.append(bytes, batch, options, done);
  }

  /** For a write that a coordinator makes on the producer's behalf. */
  verify(producer: TransactionalProducer, timeoutMs: number, done: HeldWrite['done']): void {
    const opensTransaction = () => !this.#owner.producers.isInTransaction(producer);
    this.#hold(producer, timeoutMs, { sizeBytes: 0, opensTransaction, done });
  }

  /** Appends, if at all, before it returns. */
  appendMarker(marker: TransactionMarker, timeoutMs: number, done: Done): void {
    const options = { acks: -1, timeoutMs, isInternal: true } as const;
    const refusal = this.#path.refusal(options);
    if (refusal !== null) return done(refusal);
    const verdict = checkMarker(marker, this.#owner.producers.get(marker.producerId));
    // Epochs never decrease, so even a deposed leader is right to refuse.
    if (verdict !== 'append' && typeof verdict === 'string') {
      return done(produceFailure(verdict, null));
    }
    const timestamp = marker.decidedAtMs ?? this.#clock.wallMs();
    const isLogAppendTime = marker.decidedAtMs === undefined;
    const bytes = encodeMarker({ ...marker, timestamp, isLogAppendTime }, crc32c);
    const header = readBatchHeader(bytes, 0);
    if (!this.#path.mayAppend(verdict, header, options, done)) return;
    this.#firstBatches.delete(marker.producerId);
    this.#queue.markerAppended(marker);
    this.#path.append(bytes, header, options, done);
  }

  leadershipChanged(): void {
    this.#firstBatches.clear();
    this.#queue.refuseAll();
  }

  #admit(bytes: Uint8Array, batch: IncomingBatch, options: ProduceOptions, done: Done): void {
    const { transaction, timeoutMs } = options;
    if (transaction === undefined) {
      const message = 'a transactional batch needs a transactional id';
      return done(produceFailure('TRANSACTIONAL_ID_AUTHORIZATION_FAILED', message));
    }
    const { producerId, producerEpoch } = batch;
    const { transactionalId, isImplicitAdd } = transaction;
    const verdict = () => this.#check(batch, isImplicitAdd);
    const opensTransaction = () =>
      !this.#owner.producers.isInTransaction(batch) && verdict() === 'append';
    const proceed = (held: Uint8Array): void => {
      const refusal = this.#path.refusal(options);
      if (refusal !== null) done(refusal);
      else if (this.#path.mayAppend(verdict(), batch, options, done)) {
        this.#path.append(held, batch, options, done);
      }
    };
    if (!this.#queue.has(producerId) && !opensTransaction()) return proceed(bytes);
    this.#noteFirstBatch(batch);
    const copy = copyBytes(bytes);
    this.#hold({ transactionalId, isImplicitAdd, producerId, producerEpoch }, timeoutMs, {
      sizeBytes: copy.length,
      opensTransaction,
      done: (refusal) =>
        refusal === null ? proceed(copy) : done(produceFailure(refusal.error, refusal.message)),
    });
  }

  #hold(producer: TransactionalProducer, waitMs: number, write: Omit<HeldWrite, 'check'>): void {
    const { group, topic, producers } = this.#owner;
    const { sizeBytes, opensTransaction, done } = write;
    if (producers.transactions.openCount >= OPEN_TRANSACTIONS_MAX && opensTransaction()) {
      return done(retriable(`the partition has ${OPEN_TRANSACTIONS_MAX} open transactions`));
    }
    const { transactionalId, isImplicitAdd, producerId, producerEpoch } = producer;
    const timeoutMs = Math.max(waitMs, VERIFICATION_MS_MIN);
    this.#queue.add({
      check: { transactionalId, isImplicitAdd, producerId, producerEpoch, group, topic, timeoutMs },
      sizeBytes,
      opensTransaction,
      done,
    });
  }

  #check(batch: ProducerBatch, isImplicitAdd: boolean): ProducerVerdict {
    const { producers } = this.#owner;
    if (producers.has(batch.producerId)) return producers.check(batch);
    // With implicit adds, every transaction has a new epoch and so begins at sequence 0.
    const hasGap = isImplicitAdd ? batch.baseSequence > 0 : this.#followsFirstBatch(batch);
    return hasGap ? 'OUT_OF_ORDER_SEQUENCE_NUMBER' : 'append';
  }

  #followsFirstBatch({ producerId, producerEpoch, baseSequence }: ProducerBatch): boolean {
    const first = this.#firstBatches.get(producerId);
    return first?.producerEpoch === producerEpoch && first.baseSequence < baseSequence;
  }

  #noteFirstBatch(batch: ProducerBatch): void {
    const { producerId, producerEpoch } = batch;
    if (this.#owner.producers.has(producerId) || this.#followsFirstBatch(batch)) return;
    if (producerEpoch < (this.#firstBatches.get(producerId)?.producerEpoch ?? 0)) return;
    this.#firstBatches.set(producerId, batch);
    if (this.#firstBatches.size <= FIRST_BATCHES_MAX) return;
    const [oldest] = this.#firstBatches.keys();
    this.#firstBatches.delete(oldest as number);
  }
}
