/** Rows of integers as bytes: `uint32 rowCount`, then each row's columns as int64. Pure. */
import { readInt64, readUint32, writeInt64, writeUint32 } from './int64.js';

const COUNT_BYTES = 4;
const CELL_BYTES = 8;

export function encodeTable<Column extends string>(
  columns: readonly Column[],
  rows: readonly Readonly<Record<Column, number>>[],
): Buffer {
  const bytes = Buffer.alloc(COUNT_BYTES + rows.length * columns.length * CELL_BYTES);
  writeUint32(bytes, rows.length, 0);
  let at = COUNT_BYTES;
  for (const row of rows) {
    for (const column of columns) {
      writeInt64(bytes, row[column], at);
      at += CELL_BYTES;
    }
  }
  return bytes;
}

/** Reads consecutive tables. */
export class TableReader {
  readonly #bytes: Uint8Array;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  /** Whether the tables read so far were whole, and nothing follows them. */
  get isComplete(): boolean {
    return this.#at === this.#bytes.length;
  }

  /** A truncated table has no rows. */
  next<Column extends string>(columns: readonly Column[]): Record<Column, number>[] {
    const bytes = this.#bytes;
    let at = this.#at + COUNT_BYTES;
    const length = at > bytes.length ? 0 : readUint32(bytes, this.#at);
    this.#at = at + length * columns.length * CELL_BYTES;
    if (this.#at > bytes.length) return [];
    return Array.from({ length }, () => {
      const row = {} as Record<Column, number>;
      for (const column of columns) {
        row[column] = readInt64(bytes, at);
        at += CELL_BYTES;
      }
      return row;
    });
  }
}
