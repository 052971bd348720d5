/**
 * The replicated state of one subscription partition, and the transitions of unleased messages.
 * A message is untaken (ahead of the position), tracked (in the table or the move), or settled.
 */
import type { LeaderEpoch, Offset, WallMs } from '../../base/units.js';
import type { DeliveryTotals } from '../dispatcher-calls.js';
import type { MessageRun, Position, Taken } from '../message-source.js';
import type { DeadLetterReason, MovePlan } from '../moves/mover-port.js';
import type { DeliveryPolicy, Subscription } from '../subscription.js';
import { DETAIL_CHARS_MAX, MESSAGE_BYTES, RUN_BYTES, TAKE_COUNT_MAX } from './limits.js';
import type { Lookahead } from './lookahead.js';
import { RunTable, wakeAtMs } from './run-table.js';
import { available, endOf, type Status, type TrackedRun, track } from './tracked-run.js';
import { TtlGrace } from './ttl-grace.js';

/** Its messages are outside the table, because no call may change them any more. */
export type Move = {
  readonly plan: MovePlan;
  /** By offset. Dead letters, or the available messages of a redrive. */
  readonly runs: readonly TrackedRun[];
  /** A seek or a divergence has reset the state from here on, so these are not tracked again. */
  readonly resetFrom: Offset | null;
};

export type StoredState = {
  readonly position: Position;
  readonly generation: number;
  readonly totals: DeliveryTotals;
  readonly move: Move | null;
  readonly runs: readonly TrackedRun[];
};

/** Holds new values, so a delta that a snapshot already includes can be applied again. */
export type StateDelta = Omit<StoredState, 'move'> & {
  readonly move: Move | null | 'unchanged';
  /** Base offsets. */
  readonly removed: readonly Offset[];
};

export function initialState(floor: Offset): StoredState {
  return {
    position: { floor, lanes: [], seenOffset: floor, seenLeaderEpoch: -1 },
    generation: 0,
    totals: {
      delivered: 0,
      redelivered: 0,
      acked: 0,
      deadLettered: 0,
      discarded: 0,
      expired: 0,
      dropped: 0,
      filtered: 0,
      duplicates: 0,
    },
    move: null,
    runs: [],
  };
}

export class SubscriptionState {
  subscription: Subscription;
  readonly table: RunTable;
  readonly totals: Record<keyof DeliveryTotals, number>;
  position: Position;
  generation: number;
  /** Only changes together with `version`. */
  move: Move | null;
  /** Grows with each change that has to be written. */
  version = 0;
  /**
   * The last measured backlog, less what has been tracked since. That makes it negative once
   * messages past `endOffset` are taken. Not replicated.
   */
  untaken: { readonly endOffset: Offset; count: number; bytes: number } | null = null;
  /** Only for a subscription that has reached a limit at which it drops. Not replicated. */
  lookahead: Lookahead | null = null;
  /** The last leader epoch of the log that is known to continue the position. Not replicated. */
  checkedLeaderEpoch: LeaderEpoch = -1;
  /** Not replicated. */
  readonly ttlGrace = new TtlGrace();

  readonly #bytesMax: number;
  readonly #changedRuns = new Map<Offset, TrackedRun | null>();
  #writtenVersion = 0;
  #writtenMove: Move | null;
  #nextSequence: number;

  constructor(subscription: Subscription, stored: StoredState, bytesMax: number) {
    this.subscription = subscription;
    this.totals = { ...stored.totals };
    this.position = stored.position;
    this.generation = stored.generation;
    this.move = stored.move;
    this.#writtenMove = stored.move;
    this.#bytesMax = bytesMax;
    this.#nextSequence = stored.runs.reduce((next, run) => Math.max(next, run.sequence + 1), 0);
    this.table = new RunTable(stored.runs, (baseOffset, run) => {
      this.#changedRuns.set(baseOffset, run);
      this.version += 1;
    });
  }

  get policy(): DeliveryPolicy {
    return this.subscription.policy;
  }

  get movesDeadLetters(): boolean {
    return this.policy.deadLetterTopic !== null || this.policy.deadLetterExchange !== undefined;
  }

  get floor(): Offset {
    const tracked = this.table.all.first?.baseOffset ?? Infinity;
    return Math.min(this.position.floor, tracked, this.move?.runs[0]?.baseOffset ?? Infinity);
  }

  /** How many messages the next take may bring. 0 at the cap. */
  get takeCountMax(): number {
    const count = (this.#bytesMax - this.table.stateBytes) / (RUN_BYTES + MESSAGE_BYTES);
    return Math.max(0, Math.min(TAKE_COUNT_MAX, Math.floor(count)));
  }

  snapshot(): StoredState {
    const { position, generation, totals, move } = this;
    return { position, generation, totals, move, runs: [...this.table.all] };
  }

  /** The changes since the last call, valid until the next change. */
  takeDelta(): StateDelta | null {
    if (this.version === this.#writtenVersion) return null;
    const runs: TrackedRun[] = [];
    const removed: Offset[] = [];
    for (const [baseOffset, run] of this.#changedRuns) {
      if (run === null) removed.push(baseOffset);
      else runs.push(run);
    }
    const move = this.move === this.#writtenMove ? 'unchanged' : this.move;
    this.#changedRuns.clear();
    this.#writtenMove = this.move;
    this.#writtenVersion = this.version;
    const { position, generation, totals } = this;
    return { position, generation, totals, move, runs, removed };
  }

  /** Tracks messages at the end of the queue. */
  enqueue(run: MessageRun, status: Status, from?: Offset, to?: Offset): TrackedRun {
    const tracked = track(run, this.#nextSequence++, status, from, to);
    this.table.add(tracked);
    return tracked;
  }

  enqueueUntaken(run: MessageRun, status: Status, from?: Offset, to?: Offset): void {
    const { count, bytes } = this.enqueue(run, status, from, to);
    if (this.untaken === null) return;
    this.untaken.count -= count;
    this.untaken.bytes -= bytes;
  }

  settle(part: TrackedRun, total: keyof DeliveryTotals): void {
    this.table.remove(part);
    this.totals[total] += part.count;
  }

  deadLetter(part: TrackedRun, reason: DeadLetterReason, fullDetail: string | null): void {
    if (!this.movesDeadLetters) {
      if (reason === 'overflow') return this.settle(part, 'dropped');
      return this.settle(part, reason === 'expired' ? 'expired' : 'discarded');
    }
    const { attempts } = part.status;
    const detail = fullDetail?.slice(0, DETAIL_CHARS_MAX) ?? null;
    this.table.remove(part);
    this.enqueue(part, { state: 'dead-lettering', attempts, untilMs: null, reason, detail });
  }

  /** Applies the due times, retry times and TTLs that have passed. */
  advance(nowMs: WallMs): void {
    const { table } = this;
    for (let run = table.timers.first; run && wakeAtMs(run) <= nowMs; run = table.timers.first) {
      if (run.expiresAtMs !== 0 && run.expiresAtMs <= nowMs) this.deadLetter(run, 'expired', null);
      else if (run.status.state === 'retrying') table.update(run, available(run.status.attempts));
      else {
        // It queues behind the messages of its key that may be leased by now.
        table.remove(run);
        this.enqueue(run, available(0));
      }
    }
  }

  /** Applies the response to a take from the current position. */
  admit(taken: Taken, nowMs: WallMs): void {
    const before = this.position;
    this.position = taken.position;
    if (before.floor < taken.logStartOffset) this.lookahead = null;
    this.lookahead?.subtract(taken.runs);
    if (taken.divergedAt !== null) this.reset(taken.divergedAt);
    const runs = this.ttlGrace.extend(taken.runs, this.table.readyCount, nowMs);
    for (const run of runs) this.#admitRun(run, nowMs);
    this.totals.filtered += taken.filteredCount;
    this.totals.duplicates += taken.duplicateCount;
    // Cursors that only followed the clock are not worth a write.
    if (taken.filteredCount + taken.duplicateCount > 0) this.version += 1;
    if (taken.position.floor !== before.floor) this.#floorMoved(before, taken.logStartOffset);
    this.dropBelow(taken.logStartOffset);
    this.advance(nowMs);
  }

  /** Drops what retention has deleted. A leased message can still be acknowledged. */
  dropBelow(logStartOffset: Offset): void {
    for (const part of this.table.within({ baseOffset: 0, count: logStartOffset })) {
      const { state } = part.status;
      if (state !== 'leased' && state !== 'cancelled') this.settle(part, 'dropped');
    }
  }

  /** Forgets the messages from an offset on. The new generation makes their leases stale. */
  reset(from: Offset): void {
    const { table, move } = this;
    for (const part of table.within({ baseOffset: from, count: Infinity })) table.remove(part);
    if (move !== null) this.move = { ...move, resetFrom: Math.min(from, move.resetFrom ?? from) };
    this.lookahead = null;
    this.generation += 1;
    this.version += 1;
  }

  #admitRun(run: MessageRun, nowMs: WallMs): void {
    const status: Status =
      run.dueAtMs > nowMs
        ? { state: 'scheduled', attempts: 0, untilMs: run.dueAtMs }
        : available(0);
    let from = run.baseOffset;
    for (const known of this.table.within(run)) {
      if (from < known.baseOffset) this.enqueueUntaken(run, status, from, known.baseOffset);
      if (known.status.state === 'cancelled') this.table.remove(known);
      from = endOf(known);
    }
    if (from < endOf(run)) this.enqueueUntaken(run, status, from, endOf(run));
  }

  /** Accounts for the messages that the position passed without taking them. */
  #floorMoved(before: Position, logStartOffset: Offset): void {
    const { table } = this;
    const { floor } = this.position;
    // An estimate, because the deleted offsets cannot be examined. A new position has lost nothing.
    const untakenFrom = Math.max(before.floor, ...before.lanes.map((lane) => lane.offset));
    if (before.seenOffset > 0 || this.subscription.startOffsets.length > 0) {
      this.totals.dropped += Math.max(0, Math.min(floor, logStartOffset) - untakenFrom);
    }
    this.version += 1;
    if (table.counts.cancelled === 0) return;
    for (const part of table.within({ baseOffset: before.floor, count: floor - before.floor })) {
      if (part.status.state === 'cancelled') table.remove(part);
    }
  }
}
