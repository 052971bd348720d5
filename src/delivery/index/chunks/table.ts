/** Tables of index rows, sorted by one key column and then by offset. Pure. */
import { bisect } from '../../../base/bisect.js';
import type { Offset } from '../../../base/units.js';
import { OFFSET, ROW_WIDTH } from './row.js';

export type Table = {
  readonly length: number;
  get(row: number, column: number): number;
  keyAt(row: number): number;
  /** The number of rows with a smaller key. */
  countBelow(key: number): number;
};

/** The number of rows up to and including (`key`, `offset`). */
export function countThrough(table: Table, key: number, offset: Offset): number {
  const first = table.countBelow(key);
  if (first === table.length || table.keyAt(first) > key) return first;
  return bisect(first, table.countBelow(key + 1), (row) => table.get(row, OFFSET) > offset);
}

/** A growing table in offset order. */
export class RowBuffer implements Table {
  length = 0;
  #cells = new Float64Array();

  /** Copies the row and returns its number. */
  add(row: Float64Array): number {
    const at = this.length * ROW_WIDTH;
    if (at === this.#cells.length) {
      const grown = new Float64Array(Math.max(2 * at, ROW_WIDTH));
      grown.set(this.#cells);
      this.#cells = grown;
    }
    this.#cells.set(row, at);
    return this.length++;
  }

  get(row: number, column: number): number {
    return this.#cells[row * ROW_WIDTH + column] as number;
  }

  keyAt(row: number): number {
    return this.get(row, OFFSET);
  }

  countBelow(key: number): number {
    return bisect(0, this.length, (row) => this.keyAt(row) >= key);
  }
}

/** Up to this many new rows are inserted one by one, which is cheaper than sorting all. */
const INSERTS_MAX = 256;

/** Some rows of another table, by another key. It sorts when it is read, so followers rarely do. */
export class SortedView implements Table {
  readonly #rows: Table;
  readonly #keyColumn: number;
  readonly #order: number[] = [];
  #sortedCount = 0;

  constructor(rows: Table, keyColumn: number) {
    this.#rows = rows;
    this.#keyColumn = keyColumn;
  }

  get length(): number {
    return this.#order.length;
  }

  /** Rows must be added in offset order. */
  add(row: number): void {
    this.#order.push(row);
  }

  get(row: number, column: number): number {
    if (this.#sortedCount < this.#order.length) this.#sort();
    return this.#rows.get(this.#order[row] as number, column);
  }

  keyAt(row: number): number {
    return this.get(row, this.#keyColumn);
  }

  countBelow(key: number): number {
    return bisect(0, this.length, (row) => this.keyAt(row) >= key);
  }

  #sort(): void {
    const order = this.#order;
    const keyOf = (row: number) => this.#rows.get(row, this.#keyColumn);
    if (order.length - this.#sortedCount > INSERTS_MAX) {
      order.sort((a, b) => keyOf(a) - keyOf(b));
    } else {
      for (const row of order.splice(this.#sortedCount)) {
        const place = bisect(0, order.length, (at) => keyOf(order[at] as number) > keyOf(row));
        order.splice(place, 0, row);
      }
    }
    this.#sortedCount = order.length;
  }
}
