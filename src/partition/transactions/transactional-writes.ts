/**
 * The leader's rules for the transactional writes of clients: which need verification, and with
 * which sequence an unknown producer may begin (KIP-890). Runs on the shard thread.
 */
import { copyBytes } from '../../base/copy-bytes.js';
import type { PartitionKey } from '../../base/partition-key.js';
import type { ProduceOptions, TransactionalProducer, TransactionMarker } from '../access.js';
import { type Rejection, retriable } from '../incoming-batch.js';
import type { ProducerBatch, ProducerState, ProducerVerdict } from '../producers/producer-state.js';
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

export class TransactionalWrites {
  readonly #owner: Owner;
  readonly #queue: VerificationQueue;
  /**
   * The lowest batch that each unknown producer has sent. If its verification fails, a later batch
   * must not overtake the retry.
   */
  readonly #firstBatches = new Map<number, ProducerBatch>();

  constructor(owner: Owner, context: VerificationContext) {
    this.#owner = owner;
    this.#queue = new VerificationQueue(context);
  }

  /** Calls `proceed`, possibly later and with a copy of `bytes`, or else `refuse`. */
  admit(
    bytes: Uint8Array,
    batch: ProducerBatch,
    { transaction, timeoutMs }: ProduceOptions,
    proceed: (bytes: Uint8Array, verdict: ProducerVerdict) => void,
    refuse: (refusal: Rejection) => void,
  ): void {
    if (transaction === undefined) {
      const message = 'a transactional batch needs a transactional id';
      return refuse({ error: 'TRANSACTIONAL_ID_AUTHORIZATION_FAILED', message });
    }
    const { producerId, producerEpoch } = batch;
    const { transactionalId, isImplicitAdd } = transaction;
    const verdict = () => this.#check(batch, isImplicitAdd);
    const opensTransaction = () =>
      !this.#owner.producers.isInTransaction(batch) && verdict() === 'append';
    if (!this.#queue.has(producerId) && !opensTransaction()) return proceed(bytes, verdict());
    this.#noteFirstBatch(batch);
    const copy = copyBytes(bytes);
    this.#hold({ transactionalId, isImplicitAdd, producerId, producerEpoch }, timeoutMs, {
      sizeBytes: copy.length,
      opensTransaction,
      done: (refusal) => (refusal === null ? proceed(copy, verdict()) : refuse(refusal)),
    });
  }

  /** For a write that a coordinator makes on the producer's behalf. */
  verify(producer: TransactionalProducer, timeoutMs: number, done: HeldWrite['done']): void {
    const opensTransaction = () => !this.#owner.producers.isInTransaction(producer);
    this.#hold(producer, timeoutMs, { sizeBytes: 0, opensTransaction, done });
  }

  markerAppended(marker: TransactionMarker): void {
    this.#firstBatches.delete(marker.producerId);
    this.#queue.markerAppended(marker);
  }

  leadershipChanged(): void {
    this.#firstBatches.clear();
    this.#queue.refuseAll();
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
