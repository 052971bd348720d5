/**
 * A position while a request advances it. There is a lane for each priority that messages carry,
 * whatever the policy's cap, so a change of the cap neither repeats nor skips a message. Pure.
 */
import type { Offset } from '../../../base/units.js';
import type { Lane, Position } from '../../message-source.js';
import type { Chunk } from '../chunks/chunk.js';
import { DUE_AT, OFFSET, PRIORITY } from '../chunks/row.js';
import { countThrough } from '../chunks/table.js';
import { chunksBetween, type IndexedLog } from './indexed-log.js';
import { prioritiesFrom } from './priorities.js';

export type Cursor = { -readonly [Field in keyof Lane]: Lane[Field] };

/** Whether the due cursor has passed a message. True for one without a delay. */
export function isBehindDueCursor(lane: Lane, dueAtMs: number, offset: Offset): boolean {
  if (dueAtMs === 0 || dueAtMs < lane.dueAtMs) return true;
  return dueAtMs === lane.dueAtMs && offset <= lane.dueOffset;
}

export class Cursors {
  floor: Offset;
  readonly #log: IndexedLog;
  readonly #seenOffset: Offset;
  /** Sparse, by priority. */
  readonly #lanes: Cursor[] = [];

  constructor(log: IndexedLog, position: Position) {
    this.#log = log;
    this.#seenOffset = position.seenOffset;
    this.floor = Math.max(position.floor, log.startOffset);
    for (const { priority, offset, dueAtMs, dueOffset } of position.lanes) {
      if (offset > this.floor) this.#lanes[priority] = { priority, offset, dueAtMs, dueOffset };
    }
  }

  lane(priority: number): Cursor {
    this.#lanes[priority] ??= { priority, offset: this.floor, dueAtMs: 0, dueOffset: 0 };
    return this.#lanes[priority];
  }

  /** The lanes that may have messages, grouped by their capped priority, highest first. */
  levels(priorityMax: number): Cursor[][] {
    if (this.floor < this.#log.endOffset) {
      for (const priority of prioritiesFrom(this.#log.chunks, this.floor)) this.lane(priority);
    }
    const capped = this.#lanes.filter(({ priority }) => priority >= priorityMax);
    const lower = this.#lanes.filter(({ priority }) => priority < priorityMax).reverse();
    return [capped, ...lower.map((lane) => [lane])].filter((level) => level.length > 0);
  }

  isTaken(priority: number, dueAtMs: number, offset: Offset): boolean {
    if (offset < this.floor) return true;
    const lane = this.lane(priority);
    return offset < lane.offset && isBehindDueCursor(lane, dueAtMs, offset);
  }

  /** Moves the floor to the first message that has not been taken, or to the end. */
  raiseFloor(): void {
    const { endOffset } = this.#log;
    for (const chunk of chunksBetween(this.#log, this.floor, endOffset)) {
      this.floor = Math.min(this.#firstUntaken(chunk), endOffset);
      if (this.floor < chunk.span.endOffset) return;
    }
  }

  toPosition(): Position {
    const { floor } = this;
    const lanes = this.#lanes.filter(({ offset }) => offset > floor);
    const seenOffset = Math.max(this.#seenOffset, floor, ...lanes.map(({ offset }) => offset));
    const seenLeaderEpoch = this.#log.leaderEpochBelow(seenOffset);
    const priorEpochs = this.#log.priorEpochs(seenOffset);
    return {
      floor,
      lanes,
      seenOffset,
      seenLeaderEpoch,
      ...(priorEpochs.length > 0 && { priorEpochs }),
    };
  }

  #firstUntaken({ span, rows, lanes }: Chunk): Offset {
    // Rows below every offset cursor need no scan, unless a delayed one is left among them.
    let takenEnd = span.endOffset;
    for (const { priority, schedule } of lanes) {
      const { offset, dueAtMs, dueOffset } = this.lane(priority);
      const hasDelayed = countThrough(schedule, dueAtMs, dueOffset) < schedule.length;
      takenEnd = Math.min(takenEnd, hasDelayed ? this.floor : offset);
    }
    for (let row = rows.countBelow(Math.max(this.floor, takenEnd)); row < rows.length; row++) {
      const offset = rows.get(row, OFFSET);
      this.#log.budget.left--;
      if (!this.isTaken(rows.get(row, PRIORITY), rows.get(row, DUE_AT), offset)) return offset;
    }
    return span.endOffset;
  }
}

/** The position without anything from `offset` on, for a log that has lost its tail. */
export function cutPosition(log: IndexedLog, position: Position, offset: Offset): Position {
  const floor = Math.min(position.floor, offset);
  const lanes = position.lanes.map((lane) => ({ ...lane, offset: Math.min(lane.offset, offset) }));
  return new Cursors(log, { ...position, floor, lanes, seenOffset: offset }).toPosition();
}
