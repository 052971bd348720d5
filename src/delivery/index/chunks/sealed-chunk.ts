/** An immutable chunk. Its summary is in memory, and its pages are read and verified on demand. */
import { bisect } from '../../../base/bisect.js';
import type { Offset } from '../../../base/units.js';
import { mayContain } from './bloom-filter.js';
import {
  decodePage,
  PAGE_ROWS,
  PAGE_SHIFT,
  type ReadChunk,
  readSection,
  readSummary,
  type TableSummary,
} from './chunk-format.js';
import type { Chunk } from './chunk.js';
import type { PageCache, PageCaches } from './page-cache.js';
import { DUE_AT, ID_HASH, OFFSET } from './row.js';
import type { Table } from './table.js';

/** Any read of a sealed chunk may throw this. */
export class CorruptChunk extends Error {
  readonly baseOffset: Offset;

  constructor(baseOffset: Offset) {
    super(`the attribute index is corrupt from offset ${baseOffset}`);
    this.baseOffset = baseOffset;
  }
}

/** Null if the summary is corrupt. */
export function openSealedChunk(
  read: ReadChunk,
  sizeBytes: number,
  caches: PageCaches,
): Chunk | null {
  const summary = readSummary(read, sizeBytes);
  if (summary === null) return null;
  const { span, rows, lanes, ids, idFilter } = summary;
  const mustRead: ReadChunk = (start, end) => {
    const section = readSection(read, start, end);
    if (section === null) throw new CorruptChunk(span.baseOffset);
    return section;
  };
  const filters: (Uint8Array | undefined)[] = [undefined];
  return {
    span,
    isSealed: true,
    rows: new PagedTable(rows, OFFSET, mustRead, caches.rows),
    lanes: lanes.map((lane) => ({
      ...lane,
      schedule: new PagedTable(lane.schedule, DUE_AT, mustRead, caches.lookups),
    })),
    ids: new PagedTable(ids, ID_HASH, mustRead, caches.rows),
    mayHaveId: (hash) =>
      ids.length > 0 &&
      mayContain(filters[0] ?? caches.lookups.keep(filters, 0, mustRead(...idFilter)), hash),
  };
}

class PagedTable implements Table {
  readonly length: number;
  readonly #summary: TableSummary;
  readonly #keyColumn: number;
  readonly #read: ReadChunk;
  readonly #cache: PageCache;
  readonly #pages: (Float64Array | undefined)[];

  constructor(summary: TableSummary, keyColumn: number, read: ReadChunk, cache: PageCache) {
    this.length = summary.length;
    this.#summary = summary;
    this.#keyColumn = keyColumn;
    this.#read = read;
    this.#cache = cache;
    this.#pages = new Array(summary.firstKeys.length);
  }

  get(row: number, column: number): number {
    const page = row >> PAGE_SHIFT;
    const cells = this.#pages[page] ?? this.#load(page);
    return cells[(row & (PAGE_ROWS - 1)) * this.#summary.width + column] as number;
  }

  keyAt(row: number): number {
    if (row % PAGE_ROWS === 0) return this.#summary.firstKeys[row / PAGE_ROWS] as number;
    return this.get(row, this.#keyColumn);
  }

  /** Reads one page at most, and none for a key outside the table's range. */
  countBelow(key: number): number {
    const { firstKeys, lastKey } = this.#summary;
    if (key > lastKey) return this.length;
    if (key <= (firstKeys[0] as number)) return 0;
    const end = PAGE_ROWS * bisect(0, firstKeys.length, (at) => (firstKeys[at] as number) >= key);
    return bisect(end - PAGE_ROWS, Math.min(end, this.length), (row) => this.keyAt(row) >= key);
  }

  #load(page: number): Float64Array {
    const { filePositions, width } = this.#summary;
    const bytes = this.#read(filePositions[page] as number, filePositions[page + 1] as number);
    const rowCount = Math.min(PAGE_ROWS, this.length - page * PAGE_ROWS);
    return this.#cache.keep(this.#pages, page, decodePage(bytes, rowCount, width));
  }
}
