/** Selects a subscription's next messages, and advances its position past them. Pure. */
import type { WallMs } from '../../../base/units.js';
import type { Taken, TakeRequest } from '../../message-source.js';
import { maybeCountPassed } from './backlog.js';
import { type Cursor, Cursors } from './cursors.js';
import { DueQueue } from './due-queue.js';
import { countGaps, type Entry, entryAt, type IndexedLog } from './indexed-log.js';
import { appendRun, expiryOf, type OpenRun, runOf } from './message-run.js';
import { type SkipReason, skipReasons } from './skip-reason.js';

type Request = Omit<TakeRequest, 'waitMs'>;

export type TakeResult = {
  readonly taken: Taken;
  /** If nothing was taken: when that can change without a new message, or Infinity. */
  readonly wakeAtMs: WallMs;
};

export function take(log: IndexedLog, request: Request): TakeResult {
  return new Take(log, request).run();
}

class Take {
  readonly #log: IndexedLog;
  readonly #request: Request;
  readonly #cursors: Cursors;
  readonly #skipReason: (entry: Entry) => SkipReason;
  readonly #runs: OpenRun[] = [];
  #count = 0;
  #filteredCount = 0;
  #duplicateCount = 0;
  #skippedCount = 0;
  #isCaughtUp = true;
  #wakeAtMs = Infinity;

  constructor(log: IndexedLog, request: Request) {
    this.#log = log;
    this.#request = request;
    this.#cursors = new Cursors(log, request.position);
    this.#skipReason = skipReasons(log, request.policy);
  }

  run(): TakeResult {
    const { mode, policy, position } = this.#request;
    const { floor } = this.#cursors;
    for (const level of this.#cursors.levels(mode === 'oldest' ? 0 : policy.priorityMax)) {
      if (this.#mayContinue()) this.#takeDue(level);
    }
    if (mode === 'oldest') this.#takeScheduled();
    this.#cursors.raiseFloor();
    const taken: Taken = {
      runs: this.#runs,
      position: this.#cursors.toPosition(),
      filteredCount: this.#filteredCount,
      duplicateCount: this.#duplicateCount,
      skippedCount: this.#skippedCount + countGaps(this.#log, floor, this.#cursors.floor),
      passedCount: maybeCountPassed(this.#log, position),
      isCaughtUp: this.#isCaughtUp,
      logStartOffset: this.#log.startOffset,
      divergedAt: null,
    };
    return { taken, wakeAtMs: this.#wakeAtMs };
  }

  #takeDue(level: readonly Cursor[]): void {
    const { mode, policy, nowMs } = this.#request;
    const queue = new DueQueue(this.#log, this.#cursors.floor, level, nowMs);
    while (this.#mayContinue()) {
      const entry = queue.peek();
      if (entry === null) break;
      if (mode === 'expired' && expiryOf(entry, policy) > nowMs) {
        this.#wakeAtMs = Math.min(this.#wakeAtMs, expiryOf(entry, policy));
        break;
      }
      if (this.#add(entry)) queue.pop(entry);
    }
    queue.finish();
    this.#wakeAtMs = Math.min(this.#wakeAtMs, queue.delayed.upcoming?.dueAtMs ?? Infinity);
  }

  /** Goes by offset, because a due cursor in the future would pass later arrivals early. */
  #takeScheduled(): void {
    while (this.#mayContinue()) {
      this.#cursors.raiseFloor();
      const entry = entryAt(this.#log, this.#cursors.floor);
      if (entry === null) return;
      if (this.#add(entry)) this.#cursors.floor = entry.offset + 1;
    }
  }

  /** Returns false if the entry has to wait for the next take. */
  #add(entry: Entry): boolean {
    const reason = this.#skipReason(entry);
    if (reason === 'undecided') return false;
    if (reason === 'filtered') this.#filteredCount++;
    if (reason === 'duplicate') this.#duplicateCount++;
    if (reason === 'aborted' || reason === 'compacted') this.#skippedCount++;
    if (reason !== null) return true;
    const { policy, nowMs } = this.#request;
    const dropsByBytes = policy.lengthBytesMax !== null && policy.overflow !== 'reject';
    appendRun(this.#runs, runOf(entry, policy), nowMs, dropsByBytes);
    this.#count++;
    return true;
  }

  #mayContinue(): boolean {
    if (this.#count >= this.#request.countMax) return false;
    this.#isCaughtUp = this.#log.budget.left > 0;
    return this.#isCaughtUp;
  }
}
