/**
 * The transactions of a partition, derived from its log. The oldest unstable one, open or ended,
 * gives the last stable offset. Runs on the shard thread.
 *
 *     first batch ─▶ open ─ marker appended ─▶ ended ─ marker committed ─▶ aborted index, or gone
 *                     ▲── marker truncated ──────┘
 */
import type { MonotonicMs, Offset } from '../../base/units.js';
import type { AbortedTransaction } from '../../records/transaction-marker.js';
import { AbortedIndex, type AbortedIndexOptions, type AbortedSnapshot } from './aborted-index.js';

/** Bounds memory while the high watermark is unknown, as in a replay. */
const ENDED_MAX = 4_096;

export type UnstableTransaction = {
  readonly producerId: number;
  /** The base offset of its first batch that is still in the log. */
  firstOffset: Offset;
  /** None of its batches starts above this. */
  lastBatchOffset: Offset;
  /** -1 while it is open. */
  markerOffset: Offset | -1;
  isAborted: boolean;
  /** When {@link TransactionIndex.oldestAgeMs} first saw it, or -1. Not stored. */
  seenAtMs: MonotonicMs;
};

export type TransactionSnapshot = {
  readonly settledOffset: Offset;
  readonly stableOffsetMax: Offset | -1;
  readonly unstable: readonly UnstableTransaction[];
  readonly aborted: AbortedSnapshot;
};

export const NO_TRANSACTIONS: TransactionSnapshot = {
  settledOffset: 0,
  stableOffsetMax: -1,
  unstable: [],
  aborted: { startOffset: 0, pages: [], recent: [] },
};

export type TransactionIndexOptions = AbortedIndexOptions & { readonly endedMax?: number };

/** Shared by all partitions without a transaction, and never added to. */
const NONE_UNSTABLE = new Set<UnstableTransaction>();
const NONE_OPEN = new Map<number, UnstableTransaction>();

export class TransactionIndex {
  readonly aborted: AbortedIndex;
  readonly #endedMax: number;
  /** Ordered by first offset. Invariant: the union of `#open` and `#ended`. */
  #unstable = NONE_UNSTABLE;
  /** By producer id. */
  #open = NONE_OPEN;
  /** Ordered by marker offset. */
  #ended: UnstableTransaction[] = [];
  /** Markers below this have left `#ended`, and cannot be rolled back. */
  #settledOffset: Offset = 0;
  /** Stands in for the transactions that overflowed `#ended`, until they are committed; or -1. */
  #stableOffsetMax: Offset | -1 = -1;

  constructor(options: TransactionIndexOptions = {}) {
    this.aborted = new AbortedIndex(options);
    this.#endedMax = options.endedMax ?? ENDED_MAX;
  }

  get openCount(): number {
    return this.#open.size;
  }

  /** Markers below this are known to be committed. */
  get committedOffset(): Offset {
    return this.#stableOffsetMax < 0 ? this.#settledOffset : 0;
  }

  isOpen(producerId: number): boolean {
    return this.#open.has(producerId);
  }

  /** Of the producer's open transaction, or -1. */
  firstOffsetOf(producerId: number): Offset | -1 {
    return this.#open.get(producerId)?.firstOffset ?? -1;
  }

  /** Every aborted transaction with a batch below the result is in {@link aborted}. */
  lastStableOffset(highWatermark: Offset): Offset {
    this.committed(highWatermark);
    const limit = Math.min(highWatermark, this.#overflowLimit);
    if (this.#unstable.size === 0) return limit;
    const [oldest] = this.#unstable;
    return Math.min(limit, (oldest as UnstableTransaction).firstOffset);
  }

  /** The age of the oldest open transaction, from the first call that saw it; 0 without one. */
  oldestAgeMs(nowMs: MonotonicMs): number {
    let ageMs = 0;
    for (const transaction of this.#open.values()) {
      if (transaction.seenAtMs < 0) transaction.seenAtMs = nowMs;
      ageMs = Math.max(ageMs, nowMs - transaction.seenAtMs);
    }
    return Math.round(ageMs);
  }

  batchAppended(producerId: number, baseOffset: Offset): void {
    const open = this.#open.get(producerId);
    if (open === undefined) this.#add(openTransaction(producerId, baseOffset, baseOffset));
    else open.lastBatchOffset = baseOffset;
  }

  markerAppended(producerId: number, offset: Offset, isCommit: boolean): void {
    const transaction = this.#open.get(producerId);
    if (transaction === undefined) return;
    this.#open.delete(producerId);
    transaction.markerOffset = offset;
    transaction.isAborted = !isCommit;
    if (this.#ended.push(transaction) <= this.#endedMax) return;
    this.#stableOffsetMax = Math.min(this.#overflowLimit, this.#settleOldest().firstOffset);
  }

  committed(highWatermark: Offset): void {
    if (highWatermark >= this.#settledOffset) this.#stableOffsetMax = -1;
    const ended = this.#ended;
    while (ended.length > 0 && (ended[0] as UnstableTransaction).markerOffset < highWatermark) {
      this.#settleOldest();
    }
  }

  /** Rolls back to `offset`. Returns false if only a replay can do that. */
  truncated(offset: Offset): boolean {
    if (offset < this.#settledOffset) return false;
    const kept = this.#startedBelow(offset);
    for (const it of kept) if (it.markerOffset >= offset) it.markerOffset = -1;
    this.#replace(kept);
    return true;
  }

  /**
   * The batches below `offset` were deleted. A transaction that began there now begins at its first
   * remaining batch, which `locate` finds by producer id, or is forgotten if it has none. A replay
   * gives the same result, so replicas agree whether or not they have restarted.
   * {@link committed} must have reached `offset`.
   */
  logStartMoved(
    offset: Offset,
    locate: (transactions: readonly UnstableTransaction[]) => ReadonlyMap<number, Offset>,
  ): void {
    this.aborted.trim(offset);
    const cut = this.#startedBelow(offset);
    if (cut.length === 0) return;
    const firstOffsets = locate(cut.filter((it) => it.lastBatchOffset >= offset));
    for (const it of cut) it.firstOffset = firstOffsets.get(it.producerId) ?? -1;
    this.#replace([...this.#unstable].filter((it) => it.firstOffset >= 0));
  }

  snapshot(): TransactionSnapshot {
    return {
      settledOffset: this.#settledOffset,
      stableOffsetMax: this.#stableOffsetMax,
      unstable: [...this.#unstable],
      aborted: this.aborted.snapshot(),
    };
  }

  restore({ settledOffset, stableOffsetMax, unstable, aborted }: TransactionSnapshot): void {
    this.#settledOffset = settledOffset;
    this.#stableOffsetMax = stableOffsetMax;
    this.#replace(unstable.map((it) => ({ ...it })));
    this.aborted.restore(aborted);
  }

  get #overflowLimit(): Offset {
    return this.#stableOffsetMax < 0 ? Number.POSITIVE_INFINITY : this.#stableOffsetMax;
  }

  #startedBelow(offset: Offset): UnstableTransaction[] {
    return [...this.#unstable].filter((it) => it.firstOffset < offset);
  }

  #add(transaction: UnstableTransaction): void {
    if (this.#unstable === NONE_UNSTABLE) {
      this.#unstable = new Set();
      this.#open = new Map();
    }
    this.#unstable.add(transaction);
    if (transaction.markerOffset < 0) this.#open.set(transaction.producerId, transaction);
    else this.#ended.push(transaction);
  }

  #replace(transactions: UnstableTransaction[]): void {
    this.#unstable = NONE_UNSTABLE;
    this.#open = NONE_OPEN;
    this.#ended = [];
    for (const it of transactions.sort((a, b) => a.firstOffset - b.firstOffset)) this.#add(it);
    this.#ended.sort((a, b) => a.markerOffset - b.markerOffset);
  }

  #settleOldest(): UnstableTransaction {
    const transaction = this.#ended.shift() as UnstableTransaction;
    const { producerId, firstOffset, markerOffset: lastOffset } = transaction;
    this.#unstable.delete(transaction);
    this.#settledOffset = lastOffset + 1;
    if (transaction.isAborted) this.aborted.add({ producerId, firstOffset, lastOffset });
    return transaction;
  }
}

/**
 * The state at a stable offset, given the aborted transactions that span it. Those that span it and
 * committed are left out, because nothing depends on where they began.
 */
export function snapshotAt(
  offset: Offset,
  spanning: readonly AbortedTransaction[],
): TransactionSnapshot {
  const unstable = spanning.map((it) => openTransaction(it.producerId, it.firstOffset, offset - 1));
  return { ...NO_TRANSACTIONS, unstable };
}

function openTransaction(
  producerId: number,
  firstOffset: Offset,
  lastBatchOffset: Offset,
): UnstableTransaction {
  return {
    producerId,
    firstOffset,
    lastBatchOffset,
    markerOffset: -1,
    isAborted: false,
    seenAtMs: -1,
  };
}
