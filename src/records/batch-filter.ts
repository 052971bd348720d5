/**
 * Decides which fetched batches hold records for a reader: not markers, not batches that compaction
 * has emptied, and not those of aborted transactions. A reader still advances over the rest. Pure.
 */
import type { Offset } from '../base/units.js';
import {
  BATCH_HEADER_BYTES,
  type BatchHeader,
  CONTROL_BIT,
  emptyHeader,
  nextOffsetOf,
  readBatchHeader,
  TRANSACTIONAL_BIT,
} from './batch.js';

export const ISOLATION_LEVELS = ['read_committed', 'read_uncommitted'] as const;
export type IsolationLevel = (typeof ISOLATION_LEVELS)[number];

type AbortedStart = { readonly producerId: number; readonly firstOffset: Offset };

/** The aborted transactions of a fetch response. A read_uncommitted fetch has none. */
export type AbortedList = readonly AbortedStart[] | null | undefined;

export class BatchFilter {
  /** Aborted transactions that have not begun yet, the next one last. */
  readonly #ahead: AbortedStart[];
  readonly #abortingProducers = new Set<number>();

  constructor(aborted: AbortedList) {
    this.#ahead = [...(aborted ?? [])].sort((a, b) => b.firstOffset - a.firstOffset);
  }

  /** Must see every batch of the response, in order. */
  accepts(header: BatchHeader): boolean {
    const { attributes, producerId, recordCount } = header;
    while ((this.#ahead.at(-1)?.firstOffset ?? Infinity) < nextOffsetOf(header)) {
      this.#abortingProducers.add((this.#ahead.pop() as AbortedStart).producerId);
    }
    if ((attributes & CONTROL_BIT) !== 0) {
      this.#abortingProducers.delete(producerId);
      return false;
    }
    const isTransactional = (attributes & TRANSACTIONAL_BIT) !== 0;
    return recordCount > 0 && !(isTransactional && this.#abortingProducers.has(producerId));
  }
}

/** Copies the batches that the filter accepts. Returns null unless `bytes` are whole batches. */
export function filterBatches(bytes: Uint8Array, aborted: AbortedList): Buffer | null {
  const filter = new BatchFilter(aborted);
  const header = emptyHeader();
  const kept: Uint8Array[] = [];
  let at = 0;
  while (at + BATCH_HEADER_BYTES <= bytes.length) {
    const { sizeBytes } = readBatchHeader(bytes, at, header);
    if (sizeBytes < BATCH_HEADER_BYTES) return null;
    if (filter.accepts(header)) kept.push(bytes.subarray(at, at + sizeBytes));
    at += sizeBytes;
  }
  return at === bytes.length ? Buffer.concat(kept) : null;
}
