/**
 * The due messages of one priority level, oldest first. Pure.
 *
 * The offset cursor walks the log and stops at each message that the due cursor will not reach:
 * one without a delay, or one that arrived after the due cursor had passed its time. It leaves the
 * other delayed messages to the due cursor, which walks the merged schedules behind it.
 */
import type { Offset, WallMs } from '../../../base/units.js';
import { type Chunk, chunkIndexOf } from '../chunks/chunk.js';
import { DUE_AT, OFFSET, PRIORITY } from '../chunks/row.js';
import { countThrough, SortedView } from '../chunks/table.js';
import { type Cursor, isBehindDueCursor } from './cursors.js';
import { chunksBetween, type Entry, entryOf, type IndexedLog } from './indexed-log.js';
import { ScheduleMerge } from './schedule-merge.js';

export class DueQueue {
  readonly delayed: ScheduleMerge;
  readonly #log: IndexedLog;
  readonly #level: readonly Cursor[];
  /** Sparse, by priority. */
  readonly #lanes: (Cursor | undefined)[] = [];
  /** The offset cursor, its chunk and its row there, or -1 before the chunk is entered. */
  #offset: Offset;
  #chunkIndex: number;
  #row = -1;
  /** The message at which the offset cursor has stopped. */
  #stop: Entry | null = null;

  constructor(log: IndexedLog, floor: Offset, level: readonly Cursor[], nowMs: WallMs) {
    this.#log = log;
    this.#level = level;
    this.delayed = new ScheduleMerge(nowMs);
    for (const lane of level) this.#lanes[lane.priority] = lane;
    const offsets = level.map(({ offset }) => offset);
    this.#offset = Math.min(...offsets);
    this.#chunkIndex = chunkIndexOf(log.chunks, this.#offset);
    for (const { span, lanes } of chunksBetween(log, floor, Math.max(...offsets))) {
      for (const { priority, schedule } of lanes) {
        const lane = this.#lanes[priority];
        if (lane === undefined || lane.offset <= span.baseOffset) continue;
        const takenCount = countThrough(schedule, lane.dueAtMs, lane.dueOffset);
        this.delayed.add(schedule, takenCount, floor, lane.offset);
      }
    }
  }

  peek(): Entry | null {
    this.#stop ??= this.#walk();
    const stop = this.#stop;
    const delayed = this.delayed.peek();
    // After a change to read_committed, a cursor may be ahead of the last stable offset.
    if (delayed === null || delayed.offset >= this.#log.endOffset) return stop;
    return stop !== null && (stop.dueAtMs || stop.timestamp) < delayed.dueAtMs ? stop : delayed;
  }

  /** Takes the message that {@link peek} has returned. */
  pop(entry: Entry): void {
    if (entry === this.#stop) {
      this.#stop = null;
      this.#offset = entry.offset + 1;
      this.#row++;
      return;
    }
    const lane = this.#lanes[entry.priority] as Cursor;
    lane.dueAtMs = entry.dueAtMs;
    lane.dueOffset = entry.offset;
    this.delayed.pop();
  }

  /** Stores the offset cursor in the lanes. */
  finish(): void {
    for (const lane of this.#level) lane.offset = Math.max(lane.offset, this.#offset);
  }

  #walk(): Entry | null {
    const { chunks, endOffset } = this.#log;
    while (this.#offset < endOffset) {
      const chunk = chunks[this.#chunkIndex] as Chunk;
      const stop = this.#row === -1 && this.#maybeSkip(chunk) ? null : this.#scan(chunk);
      this.#offset = stop?.offset ?? Math.min(chunk.span.endOffset, endOffset);
      if (stop !== null) return stop;
      this.#chunkIndex++;
      this.#row = -1;
    }
    return null;
  }

  /** Passes a chunk by its summary, if it has no message to stop at. */
  #maybeSkip({ span, lanes }: Chunk): boolean {
    const ahead = lanes.flatMap(({ priority, plainCount, schedule }) => {
      const lane = this.#lanes[priority];
      return lane === undefined || lane.offset >= span.endOffset
        ? []
        : [{ lane, plainCount, schedule }];
    });
    const mayStop = ahead.some(
      ({ lane, plainCount, schedule }) =>
        plainCount > 0 || countThrough(schedule, lane.dueAtMs, lane.dueOffset) > 0,
    );
    if (mayStop) return false;
    for (const { lane, schedule } of ahead) {
      this.delayed.add(schedule, 0, lane.offset, this.#log.endOffset);
    }
    return true;
  }

  #scan({ rows }: Chunk): Entry | null {
    const { endOffset, budget } = this.#log;
    if (this.#row === -1) this.#row = rows.countBelow(this.#offset);
    let passed: SortedView | null = null;
    let stop: Entry | null = null;
    for (; this.#row < rows.length; this.#row++) {
      budget.left--;
      const offset = rows.get(this.#row, OFFSET);
      if (offset >= endOffset) break;
      const lane = this.#lanes[rows.get(this.#row, PRIORITY)];
      if (lane === undefined || offset < lane.offset) continue;
      const dueAtMs = rows.get(this.#row, DUE_AT);
      if (isBehindDueCursor(lane, dueAtMs, offset)) {
        stop = entryOf(rows, this.#row);
        break;
      }
      if (this.delayed.maybeDefer(rows, this.#row, dueAtMs)) continue;
      passed ??= new SortedView(rows, DUE_AT);
      passed.add(this.#row);
    }
    if (passed !== null) this.delayed.add(passed, 0, 0, endOffset);
    return stop;
  }
}
