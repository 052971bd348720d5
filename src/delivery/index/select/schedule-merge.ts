/** Merges schedules into one sequence by due time and offset, up to a time. Pure. */
import { bisect } from '../../../base/bisect.js';
import type { Offset, WallMs } from '../../../base/units.js';
import { OFFSET } from '../chunks/row.js';
import type { Table } from '../chunks/table.js';
import { type Entry, entryOf } from './indexed-log.js';

type Head = { readonly table: Table; readonly row: number; readonly dueAtMs: WallMs };
type Stream = Head & { readonly offset: Offset; readonly from: Offset; readonly to: Offset };

export class ScheduleMerge {
  /** The first row after the time limit that the merge has reached. It may be out of range. */
  upcoming: Head | null = null;
  readonly #untilMs: WallMs;
  /** The next one last. */
  readonly #streams: Stream[] = [];

  constructor(untilMs: WallMs) {
    this.#untilMs = untilMs;
  }

  /** Adds the rows from `firstRow` on whose offsets lie in `[from, to)`. */
  add(table: Table, firstRow: number, from: Offset, to: Offset): void {
    for (let row = firstRow; row < table.length; row++) {
      const dueAtMs = table.keyAt(row);
      if (this.maybeDefer(table, row, dueAtMs)) return;
      const offset = table.get(row, OFFSET);
      if (offset >= from && offset < to)
        return this.#insert({ table, row, dueAtMs, offset, from, to });
    }
  }

  /** Returns true for a row after the time limit, which only counts for `upcoming`. */
  maybeDefer(table: Table, row: number, dueAtMs: WallMs): boolean {
    if (dueAtMs > this.#untilMs) {
      if (dueAtMs < (this.upcoming?.dueAtMs ?? Infinity)) this.upcoming = { table, row, dueAtMs };
      return true;
    }
    return false;
  }

  peek(): Entry | null {
    const stream = this.#streams.at(-1);
    return stream === undefined ? null : entryOf(stream.table, stream.row);
  }

  pop(): void {
    const { table, row, from, to } = this.#streams.pop() as Stream;
    this.add(table, row + 1, from, to);
  }

  #insert(stream: Stream): void {
    const place = bisect(0, this.#streams.length, (at) => {
      const { dueAtMs, offset } = this.#streams[at] as Stream;
      return (dueAtMs - stream.dueAtMs || offset - stream.offset) < 0;
    });
    this.#streams.splice(place, 0, stream);
  }
}
