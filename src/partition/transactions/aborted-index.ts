/**
 * The aborted transactions of a partition, in marker order. The newest are in memory. Older ones
 * move to the page store, which leaves one summary per page in memory. Runs on the shard thread.
 */
import type { Offset } from '../../base/units.js';
import type { AbortedTransaction } from '../../records/transaction-marker.js';

const PAGE_ENTRIES = 1_024;

/** The order of an entry's fields on disk. */
export const ABORTED_COLUMNS = ['producerId', 'firstOffset', 'lastOffset'] as const;

/** The lowest first offset and the highest marker offset of a page's entries. */
export type AbortedPage = {
  readonly firstOffset: Offset;
  readonly lastOffset: Offset;
  readonly crc: number;
};

export type PageStore = {
  /** Returns the page's CRC, or null if it cannot be stored now. */
  write(lastOffset: Offset, entries: readonly AbortedTransaction[]): number | null;
  /** Null if the page is missing or corrupt. */
  read(page: AbortedPage): readonly AbortedTransaction[] | null;
  remove(page: AbortedPage): void;
};

/** Without a store, all entries stay in memory. */
export type AbortedIndexOptions = { readonly store?: PageStore; readonly pageEntries?: number };

export type AbortedSnapshot = {
  readonly startOffset: Offset;
  readonly pages: readonly AbortedPage[];
  readonly recent: readonly AbortedTransaction[];
};

export class AbortedIndex {
  readonly #store: PageStore | undefined;
  readonly #pageEntries: number;
  /** Entries with a marker below this are obsolete. The first page may still hold some. */
  #startOffset: Offset = 0;
  #pages: AbortedPage[] = [];
  #recent: AbortedTransaction[] = [];

  constructor({ store, pageEntries = PAGE_ENTRIES }: AbortedIndexOptions) {
    this.#store = store;
    this.#pageEntries = pageEntries;
  }

  add(entry: AbortedTransaction): void {
    // After a failed write, the next attempt is a page later.
    if (this.#recent.push(entry) % this.#pageEntries !== 0) return;
    const { lastOffset } = entry;
    const crc = this.#store?.write(lastOffset, this.#recent) ?? null;
    if (crc === null) return;
    const firstOffset = this.#recent.reduce((min, it) => Math.min(min, it.firstOffset), lastOffset);
    this.#pages.push({ firstOffset, lastOffset, crc });
    this.#recent = [];
  }

  /** The entries that overlap `[from, to)`. Null if a page is lost: the index must be rebuilt. */
  between(from: Offset, to: Offset): AbortedTransaction[] | null {
    const start = Math.max(from, this.#startOffset);
    const found: AbortedTransaction[] = [];
    for (const page of overlapping(this.#pages, start, to, [])) {
      const entries = this.#store?.read(page) ?? null;
      if (entries === null) return null;
      overlapping(entries, start, to, found);
    }
    return overlapping(this.#recent, start, to, found);
  }

  /** Drops the entries with a marker below `offset`, whose records were deleted or cleaned. */
  trim(offset: Offset): void {
    if (offset <= this.#startOffset) return;
    this.#startOffset = offset;
    this.#recent.splice(0, countBelow(this.#recent, offset));
    const obsolete = this.#pages.splice(0, countBelow(this.#pages, offset));
    for (const page of obsolete) this.#store?.remove(page);
  }

  snapshot(): AbortedSnapshot {
    return { startOffset: this.#startOffset, pages: this.#pages, recent: this.#recent };
  }

  restore({ startOffset, pages, recent }: AbortedSnapshot): void {
    for (const page of this.#pages) this.#store?.remove(page);
    this.#startOffset = startOffset;
    this.#pages = [...pages];
    this.#recent = [...recent];
  }
}

type Span = { readonly firstOffset: Offset; readonly lastOffset: Offset };

function overlapping<T extends Span>(
  spans: readonly T[],
  from: Offset,
  to: Offset,
  into: T[],
): T[] {
  for (let i = countBelow(spans, from); i < spans.length; i++) {
    const span = spans[i] as T;
    if (span.firstOffset < to) into.push(span);
  }
  return into;
}

/** Searches backwards, because most consumers read the end of the log. */
function countBelow(spans: readonly Span[], offset: Offset): number {
  return spans.findLastIndex(({ lastOffset }) => lastOffset < offset) + 1;
}
