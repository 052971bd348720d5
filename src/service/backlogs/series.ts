/** The history of one reader. A stretch without change keeps only its ends. Pure. */
import type { WallMs } from '../../base/units.js';
import type { History } from './backlog-views.js';

export const HISTORY_MS = 3_600_000;

const COLUMNS = ['backlog', 'arrivalRate', 'consumptionRate'] as const;
const WIDTH = 1 + COLUMNS.length;

type Values = Readonly<Record<(typeof COLUMNS)[number], number | null>>;

export class Series {
  /** Rows of a time and the columns, with NaN for null. Flat, so that a row takes 32 bytes. */
  readonly #cells: number[] = [];

  add(atMs: WallMs, values: Values, rowsMax: number): void {
    const cells = this.#cells;
    // A clock that was set back must not make the times go back.
    while ((cells.at(-WIDTH) ?? -Infinity) >= atMs) cells.length -= WIDTH;
    const row = COLUMNS.map((name) => values[name] ?? NaN);
    const isLike = (back: number): boolean =>
      row.every((value, i) => Object.is(value, cells[cells.length - back * WIDTH + 1 + i]));
    if (isLike(1) && isLike(2)) cells.length -= WIDTH;
    cells.push(atMs, ...row);
    const startMs = atMs - HISTORY_MS;
    while (cells.length > rowsMax * WIDTH || (cells[WIDTH] ?? Infinity) <= startMs) {
      cells.splice(0, WIDTH);
    }
    cells[0] = Math.max(cells[0] as number, startMs);
  }

  /** Adds up series that were sampled together. Each value holds until that series' next one. */
  static sum(all: readonly Series[]): History {
    const times = all.flatMap((series) => series.#cells.filter((_, at) => at % WIDTH === 0));
    const atMs = [...new Set(times)].sort((a, b) => a - b);
    const column = (index: number): (number | null)[] => {
      const sums = atMs.map(() => 0);
      for (const series of all) {
        const cells = series.#cells;
        let at = -WIDTH;
        for (const [row, time] of atMs.entries()) {
          while ((cells[at + WIDTH] ?? Infinity) <= time) at += WIDTH;
          if (at >= 0) sums[row] = (sums[row] as number) + (cells[at + index] as number);
        }
      }
      return sums.map((sum) => (Number.isNaN(sum) ? null : sum));
    };
    return { atMs, backlog: column(1), arrivalRate: column(2), consumptionRate: column(3) };
  }
}
