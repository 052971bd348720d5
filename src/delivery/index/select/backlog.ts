/** Counts untaken messages from summaries. Only chunks that a cursor divides are scanned. Pure. */
import type { WallMs } from '../../../base/units.js';
import type { Backlog, BacklogRequest, PassedCount, Position } from '../../message-source.js';
import type { Chunk } from '../chunks/chunk.js';
import { BYTES, BYTES_TO_END, DUE_AT, OFFSET, PRIORITY } from '../chunks/row.js';
import { countThrough } from '../chunks/table.js';
import { Cursors } from './cursors.js';
import { DueQueue } from './due-queue.js';
import { chunksBetween, countGaps, entryOf, type IndexedLog } from './indexed-log.js';
import { availableSince, expiryOf } from './message-run.js';

type Request = Omit<BacklogRequest, 'wait'>;
type Counts = { dueCount: number; scheduledCount: number; bytes: number };

export function backlog(log: IndexedLog, request: Request): Omit<Backlog, 'cleanedOffset'> {
  const { position, nowMs } = request;
  const cursors = new Cursors(log, position);
  const counts = {
    ...countUntaken(log, cursors, nowMs),
    gapCount: countGaps(log, cursors.floor, log.endOffset),
    passedCount: maybeCountPassed(log, position),
  };
  const times = headTimes(log, cursors, request);
  cursors.floor = Math.max(cursors.floor, log.endOffset);
  return { ...counts, ...times, logStartOffset: log.startOffset, end: cursors.toPosition() };
}

export function maybeCountPassed(log: IndexedLog, position: Position): PassedCount {
  const { floor, lanes } = position;
  const mayHaveChanged =
    floor < log.startOffset || (lanes.length > 0 && floor < log.compactedOffset);
  return mayHaveChanged ? countPassed(log, position) : null;
}

export function countPassed(log: IndexedLog, position: Position): number {
  const cursors = new Cursors(log, position);
  const endOffset = Math.max(cursors.floor, ...position.lanes.map(({ offset }) => offset));
  const { dueCount, scheduledCount } = countUntaken({ ...log, endOffset }, cursors, 0);
  return endOffset - countGaps(log, cursors.floor, endOffset) - dueCount - scheduledCount;
}

function countUntaken(log: IndexedLog, cursors: Cursors, nowMs: WallMs): Counts {
  const counts: Counts = { dueCount: 0, scheduledCount: 0, bytes: 0 };
  for (const chunk of chunksBetween(log, cursors.floor, log.endOffset)) {
    if (needsScan(log, chunk, cursors)) countRows(log, chunk, cursors, nowMs, counts);
    else countSummary(chunk, cursors, nowMs, counts);
  }
  return counts;
}

function needsScan(log: IndexedLog, { span, lanes, isSealed }: Chunk, cursors: Cursors): boolean {
  if (span.baseOffset < cursors.floor || span.endOffset > log.endOffset) return true;
  return lanes.some(({ priority, schedule }) => {
    const { offset } = cursors.lane(priority);
    if (offset <= span.baseOffset) return false;
    return offset < span.endOffset || (!isSealed && schedule.length > 0);
  });
}

function countRows(
  log: IndexedLog,
  { rows }: Chunk,
  cursors: Cursors,
  nowMs: WallMs,
  counts: Counts,
): void {
  const end = rows.countBelow(log.endOffset);
  for (let row = rows.countBelow(cursors.floor); row < end; row++) {
    const dueAtMs = rows.get(row, DUE_AT);
    if (cursors.isTaken(rows.get(row, PRIORITY), dueAtMs, rows.get(row, OFFSET))) continue;
    if (dueAtMs > nowMs) counts.scheduledCount++;
    else counts.dueCount++;
    counts.bytes += rows.get(row, BYTES);
  }
}

function countSummary(chunk: Chunk, cursors: Cursors, nowMs: WallMs, counts: Counts): void {
  for (const { priority, plainCount, plainBytes, delayedBytes, schedule } of chunk.lanes) {
    const lane = cursors.lane(priority);
    const isPassed = lane.offset > chunk.span.baseOffset;
    if (!isPassed) {
      counts.dueCount += plainCount;
      counts.bytes += plainBytes;
    }
    const takenCount = isPassed ? countThrough(schedule, lane.dueAtMs, lane.dueOffset) : 0;
    if (takenCount === schedule.length) continue;
    const dueEnd = Math.max(takenCount, schedule.countBelow(Math.floor(nowMs) + 1));
    counts.dueCount += dueEnd - takenCount;
    counts.scheduledCount += schedule.length - dueEnd;
    counts.bytes += takenCount === 0 ? delayedBytes : schedule.get(takenCount, BYTES_TO_END);
  }
}

function headTimes(log: IndexedLog, cursors: Cursors, { policy, nowMs }: Request) {
  let oldestAtMs = Infinity;
  let expiryAtMs = Infinity;
  for (const level of cursors.levels(policy.priorityMax)) {
    const queue = new DueQueue(log, cursors.floor, level, nowMs);
    const due = queue.peek();
    if (due !== null) oldestAtMs = Math.min(oldestAtMs, availableSince(due) || Infinity);
    const { upcoming } = queue.delayed;
    const head = due ?? (upcoming && entryOf(upcoming.table, upcoming.row));
    if (head !== null) expiryAtMs = Math.min(expiryAtMs, expiryOf(head, policy));
  }
  return {
    oldestAtMs: oldestAtMs === Infinity ? null : oldestAtMs,
    nextExpiryAtMs: expiryAtMs === Infinity ? null : expiryAtMs,
  };
}
