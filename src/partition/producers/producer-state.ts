/**
 * The last batches of each idempotent producer of a partition, used to detect retries and sequence
 * gaps. The state is bounded and derived from the log: every replica updates it on append, not on
 * commit, and rolls it back on truncation. Runs on the shard thread.
 *
 * The leader checks a batch against its producer's newest one:
 *
 *     unknown producer                   any sequence: its state may have expired (KIP-360)
 *     lower epoch                        INVALID_PRODUCER_EPOCH
 *     not transactional, but one is open INVALID_TXN_STATE
 *     higher epoch                       must begin at sequence 0
 *     same epoch, one of the last five   duplicate
 *     same epoch, next sequence          append; 2^31-1 wraps to 0
 *     same epoch, any other              OUT_OF_ORDER_SEQUENCE_NUMBER
 *
 * The caller must not acknowledge a duplicate before the original is committed (P2).
 */
import { assert } from '../../base/assert.js';
import type { Offset, WallMs } from '../../base/units.js';
import { LOG_APPEND_TIME_BIT, TRANSACTIONAL_BIT } from '../../records/batch.js';
import type { MarkerRecord } from '../../records/transaction-marker.js';
import type { ProducerStatus } from '../access.js';
import {
  NO_TRANSACTIONS,
  TransactionIndex,
  type TransactionIndexOptions,
} from '../transactions/transaction-index.js';

/** A client may have five requests in flight, so a retry is among the last five batches. */
const WINDOW_BATCHES = 5;
const SEQUENCE_MAX = 2 ** 31 - 1;

/** Per partition, besides those in a transaction. The least recently active is evicted first. */
const PRODUCERS_MAX = 10_000;

/** Uncommitted batches that can be rolled back without replaying the log. */
const UNDO_BATCHES_MAX = 4_096;

/** Header fields of a batch; `producerId` -1 means that it is not an idempotent producer's. */
export type ProducerBatch = {
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly baseSequence: number;
  readonly lastOffsetDelta: number;
  readonly maxTimestamp: WallMs;
  readonly attributes: number;
};

export type ProducerVerdict =
  | 'append'
  | 'OUT_OF_ORDER_SEQUENCE_NUMBER'
  | 'INVALID_PRODUCER_EPOCH'
  | 'INVALID_TXN_STATE'
  | 'TRANSACTION_COORDINATOR_FENCED'
  /** Already appended, as these offsets. */
  | { readonly duplicate: Offset; readonly lastOffset: Offset };

/** One batch of a producer's window; both sequences are of its records, inclusive. */
export type WindowBatch = {
  readonly firstSequence: number;
  readonly lastSequence: number;
  readonly baseOffset: Offset;
  readonly lastOffset: Offset;
  readonly timestamp: WallMs;
};

export type LastMarker = {
  readonly offset: Offset;
  readonly producerEpoch: number;
  readonly coordinatorEpoch: number;
  readonly timestamp: WallMs;
  /** The newest decision of this coordinator, or -1. An operator's abort leaves it unchanged. */
  readonly decidedAtMs: WallMs;
};

/** Immutable except for `idleSinceMs`, because truncation restores older versions. */
export type ProducerEntry = {
  readonly producerEpoch: number;
  /** Up to five, oldest first, all of `producerEpoch`. Empty only after a marker. */
  readonly batches: readonly WindowBatch[];
  readonly lastMarker?: LastMarker | undefined;
  /** -1 until `expire` has seen this version. */
  idleSinceMs: WallMs;
};

/** A producer's entry before the batch at `baseOffset`. */
type Undo = {
  readonly baseOffset: Offset;
  readonly producerId: number;
  readonly before: ProducerEntry | undefined;
};

export type ProducerStateOptions = TransactionIndexOptions & {
  readonly producersMax?: number;
  readonly undoBatchesMax?: number;
};

/** Shared by all partitions without a producer, and never added to. */
const NO_PRODUCERS = new Map<number, ProducerEntry>();

export class ProducerState {
  /** Replaced when it is rebuilt from the log. */
  transactions: TransactionIndex;
  readonly #producersMax: number;
  readonly #undoMax: number;
  /** Ordered by newest batch: the least recently active producer is first. */
  #producers = NO_PRODUCERS;
  /** In log order. Entries before `#undoStart` are obsolete. */
  #undo: Undo[] = [];
  #undoStart = 0;
  /** `#undo` can roll back to this offset or above. Invariant: `#floor <= #end`. */
  #floor: Offset = 0;
  #end: Offset = 0;

  constructor(options: ProducerStateOptions = {}) {
    this.transactions = new TransactionIndex(options);
    this.#producersMax = options.producersMax ?? PRODUCERS_MAX;
    this.#undoMax = options.undoBatchesMax ?? UNDO_BATCHES_MAX;
  }

  get size(): number {
    return this.#producers.size;
  }

  /** End offset of the last applied batch, or 0. */
  get endOffset(): Offset {
    return this.#end;
  }

  entries(): Iterable<[number, ProducerEntry]> {
    return this.#producers.entries();
  }

  has(producerId: number): boolean {
    return this.#producers.has(producerId);
  }

  get(producerId: number): ProducerEntry | undefined {
    return this.#producers.get(producerId);
  }

  /** Whether the producer has an open transaction in this epoch. */
  isInTransaction(producer: Pick<ProducerBatch, 'producerId' | 'producerEpoch'>): boolean {
    const { producerId, producerEpoch } = producer;
    return (
      this.transactions.isOpen(producerId) && this.get(producerId)?.producerEpoch === producerEpoch
    );
  }

  status(): ProducerStatus[] {
    return Array.from(this.#producers, ([producerId, entry]) => ({
      producerId,
      producerEpoch: entry.producerEpoch,
      lastSequence: entry.batches.at(-1)?.lastSequence ?? -1,
      lastTimestamp: lastWriteOf(entry).timestamp,
      coordinatorEpoch: entry.lastMarker?.coordinatorEpoch ?? -1,
      currentTxnStartOffset: this.transactions.firstOffsetOf(producerId),
    }));
  }

  /**
   * The state at `offset`, without what later committed batches have replaced. Replaying the log
   * from there gives the current state.
   */
  *below(offset: Offset): Generator<[number, ProducerEntry]> {
    const entries = new Map<number, ProducerEntry | undefined>(this.#producers);
    // Uncommitted batches may yet be truncated.
    for (const undo of this.#undo.slice(this.#undoStart).reverse()) {
      if (undo.baseOffset >= offset) entries.set(undo.producerId, undo.before);
    }
    for (const [producerId, entry] of entries) {
      if (entry === undefined) continue;
      const batches = entry.batches.filter(({ lastOffset }) => lastOffset < offset);
      const lastMarker =
        (entry.lastMarker?.offset ?? offset) < offset ? entry.lastMarker : undefined;
      const producerEpoch = batches.length > 0 ? entry.producerEpoch : lastMarker?.producerEpoch;
      if (producerEpoch === undefined) continue;
      yield [producerId, { producerEpoch, batches, lastMarker, idleSinceMs: entry.idleSinceMs }];
    }
  }

  /** May the leader append this batch? Batches appended but not committed count. */
  check(batch: ProducerBatch): ProducerVerdict {
    if (batch.producerId < 0) return 'append';
    const entry = this.#producers.get(batch.producerId);
    if (entry === undefined) return 'append';
    const verdict = checkSequence(batch, entry);
    if (verdict !== 'append' || isTransactional(batch)) return verdict;
    return this.transactions.isOpen(batch.producerId) ? 'INVALID_TXN_STATE' : 'append';
  }

  /** The only check of a coordinator's batches, which have no sequence numbers. */
  isFenced({ producerId, producerEpoch }: ProducerBatch): boolean {
    return producerEpoch < (this.get(producerId)?.producerEpoch ?? 0);
  }

  /** A batch was appended here, by this leader or by replication. */
  applied(batch: ProducerBatch, baseOffset: Offset, marker: MarkerRecord | null = null): void {
    this.#apply(batch, baseOffset, marker, -1);
  }

  /** A batch that was appended before a restart or below a truncation is read again. */
  replayed(batch: ProducerBatch, baseOffset: Offset, marker: MarkerRecord | null = null): void {
    this.#apply(batch, baseOffset, marker, batch.maxTimestamp);
  }

  #apply(
    batch: ProducerBatch,
    baseOffset: Offset,
    marker: MarkerRecord | null,
    idleSinceMs: WallMs,
  ): void {
    assert(baseOffset >= this.#end, 'batches are applied in order', { baseOffset, end: this.#end });
    this.#end = baseOffset + batch.lastOffsetDelta + 1;
    const { producerId, producerEpoch } = batch;
    if (producerId < 0) return;
    const before = this.#producers.get(producerId);
    let batches = before?.producerEpoch === producerEpoch ? before.batches : [];
    let lastMarker = before?.lastMarker;
    if (marker === null) {
      batches = [...batches.slice(1 - WINDOW_BATCHES), windowBatchOf(batch, baseOffset)];
      if (isTransactional(batch)) this.transactions.batchAppended(producerId, baseOffset);
    } else {
      lastMarker = lastMarkerOf(batch, baseOffset, marker, lastMarker);
      this.transactions.markerAppended(producerId, baseOffset, marker.isCommit);
    }
    this.#remember({ baseOffset, producerId, before });
    this.#producers.delete(producerId);
    this.#set(producerId, { producerEpoch, batches, lastMarker, idleSinceMs });
    if (this.#isOverLimit) this.#evictLeastRecent(baseOffset);
  }

  /** Drops undo entries below the high watermark, which is never truncated. */
  committed(highWatermark: Offset): void {
    this.transactions.committed(highWatermark);
    if (highWatermark <= this.#floor) return;
    this.#floor = Math.min(highWatermark, this.#end);
    while (this.#undoStart < this.#undo.length) {
      if ((this.#undo[this.#undoStart] as Undo).baseOffset >= this.#floor) break;
      this.#undoStart += 1;
    }
    this.#compactUndo();
  }

  /**
   * Rolls back to `toOffset`. Returns false and clears the state if the undo log does not reach
   * that far; the caller must then pass the log's batches to `replayed`.
   */
  truncated(toOffset: Offset): boolean {
    if (toOffset >= this.#end) return true;
    if (toOffset < this.#floor || !this.transactions.truncated(toOffset)) {
      this.reset();
      return false;
    }
    const undone = this.#undo.length;
    while (this.#undo.length > this.#undoStart) {
      const { baseOffset, producerId, before } = this.#undo[this.#undo.length - 1] as Undo;
      if (baseOffset < toOffset) break;
      this.#undo.pop();
      if (before === undefined) this.#producers.delete(producerId);
      else this.#set(producerId, before);
    }
    this.#end = toOffset;
    if (this.#undo.length < undone) this.#sortByNewestBatch();
    return true;
  }

  /** Forgets everything: the log was replaced, or is about to be read again. */
  reset(): void {
    this.transactions.restore(NO_TRANSACTIONS);
    this.#producers = NO_PRODUCERS;
    this.#undo = [];
    this.#undoStart = 0;
    this.#floor = 0;
    this.#end = 0;
  }

  /**
   * Removes producers that have been idle for `producer.id.expiration.ms`, and returns their
   * number. Idle time counts from the first call that sees an entry, because clients choose batch
   * timestamps and may be copying old data. Only replayed batches use their timestamps.
   */
  expire(nowMs: WallMs, expirationMs: number): number {
    const { size } = this.#producers;
    for (const [producerId, entry] of this.#producers) {
      if (this.transactions.isOpen(producerId)) continue;
      if (entry.idleSinceMs < 0 || entry.idleSinceMs > nowMs) entry.idleSinceMs = nowMs;
      if (nowMs - entry.idleSinceMs >= expirationMs) this.#producers.delete(producerId);
    }
    return size - this.#producers.size;
  }

  /** Loads a snapshot. It cannot be rolled back below `endOffset`, unless it has no producers. */
  restore(
    endOffset: Offset,
    producers: Iterable<readonly [number, ProducerEntry]>,
    transactions = NO_TRANSACTIONS,
  ): void {
    this.reset();
    this.transactions.restore(transactions);
    for (const [producerId, entry] of producers) this.#set(producerId, entry);
    this.#end = endOffset;
    this.#floor = this.#producers.size === 0 ? 0 : endOffset;
    this.#sortByNewestBatch();
  }

  #remember(undo: Undo): void {
    this.#undo.push(undo);
    if (this.#undo.length - this.#undoStart <= this.#undoMax) return;
    const dropped = this.#undo[this.#undoStart] as Undo;
    this.#undoStart += 1;
    this.#compactUndo();
    // The state before the dropped batch can no longer be restored.
    this.#floor = Math.max(this.#floor, dropped.baseOffset + 1);
  }

  #compactUndo(): void {
    if (this.#undoStart < 1_024 && this.#undoStart < this.#undo.length) return;
    if (this.#undoStart === 0) return;
    this.#undo.splice(0, this.#undoStart);
    this.#undoStart = 0;
  }

  get #isOverLimit(): boolean {
    return this.#producers.size > this.#producersMax + this.transactions.openCount;
  }

  #evictLeastRecent(baseOffset: Offset): void {
    for (const [producerId, before] of this.#producers) {
      if (this.transactions.isOpen(producerId)) continue;
      this.#producers.delete(producerId);
      this.#remember({ baseOffset, producerId, before });
      if (!this.#isOverLimit) return;
    }
  }

  #set(producerId: number, entry: ProducerEntry): void {
    if (this.#producers === NO_PRODUCERS) this.#producers = new Map();
    this.#producers.set(producerId, entry);
  }

  /** Restores the order of `#producers` after a rollback. */
  #sortByNewestBatch(): void {
    const sorted = [...this.#producers].sort(
      ([, a], [, b]) => lastWriteOf(a).offset - lastWriteOf(b).offset,
    );
    this.#producers = new Map(sorted);
  }
}

/** Sequence numbers wrap from 2^31-1 to 0. */
function sequenceAfter(sequence: number, count: number): number {
  const next = sequence + count;
  return next > SEQUENCE_MAX ? next - SEQUENCE_MAX - 1 : next;
}

function checkSequence(batch: ProducerBatch, entry: ProducerEntry): ProducerVerdict {
  const { producerEpoch, baseSequence } = batch;
  if (producerEpoch < entry.producerEpoch) return 'INVALID_PRODUCER_EPOCH';
  const newest = entry.batches.at(-1);
  if (producerEpoch > entry.producerEpoch || newest === undefined) {
    return baseSequence === 0 ? 'append' : 'OUT_OF_ORDER_SEQUENCE_NUMBER';
  }
  const lastSequence = sequenceAfter(baseSequence, batch.lastOffsetDelta);
  for (const known of entry.batches) {
    if (known.firstSequence === baseSequence && known.lastSequence === lastSequence) {
      return { duplicate: known.baseOffset, lastOffset: known.lastOffset };
    }
  }
  return baseSequence === sequenceAfter(newest.lastSequence, 1)
    ? 'append'
    : 'OUT_OF_ORDER_SEQUENCE_NUMBER';
}

function windowBatchOf(batch: ProducerBatch, baseOffset: Offset): WindowBatch {
  return {
    firstSequence: batch.baseSequence,
    lastSequence: sequenceAfter(batch.baseSequence, batch.lastOffsetDelta),
    baseOffset,
    lastOffset: baseOffset + batch.lastOffsetDelta,
    timestamp: batch.maxTimestamp,
  };
}

/** A marker with LogAppendTime carries the partition's clock, not the time of a decision. */
function lastMarkerOf(
  { producerEpoch, attributes, maxTimestamp: timestamp }: ProducerBatch,
  offset: Offset,
  { coordinatorEpoch }: MarkerRecord,
  previous: LastMarker | undefined,
): LastMarker {
  const inherited = previous?.coordinatorEpoch === coordinatorEpoch ? previous.decidedAtMs : -1;
  const decidedAtMs = (attributes & LOG_APPEND_TIME_BIT) === 0 ? timestamp : inherited;
  return { offset, producerEpoch, coordinatorEpoch, timestamp, decidedAtMs };
}

export function isTransactional({ attributes }: ProducerBatch): boolean {
  return (attributes & TRANSACTIONAL_BIT) !== 0;
}

/** The producer's newest batch or marker. */
export function lastWriteOf(entry: ProducerEntry): Pick<LastMarker, 'offset' | 'timestamp'> {
  const { lastOffset: offset = -1, timestamp = -1 } = entry.batches.at(-1) ?? {};
  const { lastMarker } = entry;
  return lastMarker !== undefined && lastMarker.offset > offset
    ? lastMarker
    : { offset, timestamp };
}
