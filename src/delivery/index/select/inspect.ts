/** Shows messages without taking them. Pure. */
import { hasFilter } from '../../filter/record-filter.js';
import type {
  BrowseRequest,
  LocatedMessage,
  LocateRequest,
  MessageRun,
} from '../../message-source.js';
import type { Offset } from '../../../base/units.js';
import { OpenChunk } from '../chunks/chunk.js';
import { Cursors } from './cursors.js';
import { chunksBetween, type Entry, entryAt, entryOf, type IndexedLog } from './indexed-log.js';
import { appendRun, type OpenRun, runOf } from './message-run.js';
import { ScheduleMerge } from './schedule-merge.js';
import { skipReasons } from './skip-reason.js';
import { take } from './take.js';

/** Lists fewer messages than there are if skipped ones use up the budget. */
export function browse(log: IndexedLog, request: BrowseRequest): readonly MessageRun[] {
  if (request.state === 'due') return take(log, { ...request, mode: 'next' }).taken.runs;
  const { position, policy, nowMs, countMax } = request;
  const cursors = new Cursors(log, position);
  const merge = new ScheduleMerge(Infinity);
  for (const { lanes } of chunksBetween(log, cursors.floor, log.endOffset)) {
    for (const { schedule } of lanes) {
      merge.add(schedule, schedule.countBelow(Math.floor(nowMs) + 1), cursors.floor, log.endOffset);
    }
  }
  const skipReason = skipReasons(log, policy);
  const runs: OpenRun[] = [];
  for (let count = 0; count < countMax && log.budget.left > 0; merge.pop()) {
    const entry = merge.peek();
    if (entry === null) break;
    if (skipReason(entry) !== null) continue;
    if (cursors.isTaken(entry.priority, entry.dueAtMs, entry.offset)) continue;
    appendRun(runs, runOf(entry, policy), nowMs);
    count++;
  }
  return runs;
}

/** With a filter, it returns only the first of the offsets if the budget runs out. */
export function locate(log: IndexedLog, request: LocateRequest): (LocatedMessage | null)[] {
  const { position, policy, offsets } = request;
  const cursors = new Cursors(log, position);
  const skipReasonOf = skipReasons(log, policy);
  const located: (LocatedMessage | null)[] = [];
  for (const offset of offsets) {
    if (log.budget.left <= 0 && located.length > 0 && hasFilter(policy)) break;
    const entry = entryAt(log, offset) ?? entryBeforeIndex(log, offset);
    const skipReason = entry && skipReasonOf(entry);
    if (skipReason === 'undecided') break;
    if (entry === null || skipReason === 'compacted') {
      located.push(null);
      continue;
    }
    const isTaken = cursors.isTaken(entry.priority, entry.dueAtMs, offset);
    located.push({ ...runOf(entry, policy), timestamp: entry.timestamp, isTaken, skipReason });
  }
  return located;
}

/** The index starts where the first subscription does, which may be after the log start. */
function entryBeforeIndex(log: IndexedLog, offset: Offset): Entry | null {
  const isBefore = offset >= log.startOffset && offset < (log.chunks[0]?.span.baseOffset ?? 0);
  const record = isBefore ? log.recordAt(offset) : null;
  if (record === null) return null;
  const chunk = new OpenChunk(offset);
  chunk.add(record, -1);
  return { ...entryOf(chunk.rows, 0), idHash: 0 };
}
