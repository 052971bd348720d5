/**
 * The replicated state of one subscription partition, and the transitions of unleased messages.
 * A message is untaken (ahead of the position), tracked (in the table or the move), or settled.
 */
import type { LeaderEpoch, Offset, WallMs } from '../../base/units.js';
import { AckLatency } from '../ack-latency.js';
import type { DeliveryTotals } from '../dispatcher-calls.js';
import type { MessageRun, PassedCount, Position, Taken } from '../message-source.js';
import type { DeadLetterReason, MovePlan } from '../moves/mover-port.js';
import type { DeliveryPolicy, Subscription } from '../subscription.js';
import type { TraceNotes } from '../trace/trace-notes.js';
import { initialLedger, type Ledger } from './ledger.js';
import { DETAIL_CHARS_MAX, MESSAGE_BYTES, RUN_BYTES, TAKE_COUNT_MAX } from './limits.js';
import type { Lookahead } from './lookahead.js';
import { RunTable, wakeAtMs } from './run-table.js';
import { available, countOf, endOf, type Status, type TrackedRun, track } from './tracked-run.js';
import { TtlGrace } from './ttl-grace.js';

/** Its messages are outside the table, because no call may change them any more. */
export type Move = {
  readonly plan: MovePlan;
  /** By offset. Dead letters, or the available messages of a redrive or a holding topic. */
  readonly runs: readonly TrackedRun[];
  /** A seek or a divergence has reset the state from here on, so these are not tracked again. */
  readonly resetFrom: Offset | null;
};

export type StoredState = {
  readonly position: Position;
  readonly generation: number;
  readonly totals: DeliveryTotals;
  readonly ledger: Readonly<Ledger>;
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
    ledger: initialLedger(floor),
    move: null,
    runs: [],
  };
}

export class SubscriptionState {
  subscription: Subscription;
  readonly table: RunTable;
  readonly totals: Record<keyof DeliveryTotals, number>;
  readonly ledger: Ledger;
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
  /** Not replicated. */
  readonly latency = new AckLatency();
  /** Null unless the topic is traced. */
  trace: TraceNotes | null = null;

  readonly #bytesMax: number;
  readonly #changedRuns = new Map<Offset, TrackedRun | null>();
  #writtenVersion = 0;
  #writtenMove: Move | null;
  #nextSequence: number;

  constructor(subscription: Subscription, stored: StoredState, bytesMax: number) {
    this.subscription = subscription;
    this.totals = { ...stored.totals };
    this.ledger = { ...stored.ledger };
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
    const { position, generation, totals, ledger, move } = this;
    return { position, generation, totals, ledger, move, runs: [...this.table.all] };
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
    const { position, generation, totals, ledger } = this;
    return { position, generation, totals, ledger, move, runs, removed };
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

  drop(part: TrackedRun, reason: 'deleted' | 'overflow' | 'cancelled' | 'unmovable'): void {
    this.trace?.add('dropped', part, { reason });
    this.settle(part, 'dropped');
  }

  /** Call before the position skips to `endOffset`. */
  traceUntaken(endOffset: Offset, reason: 'deleted' | 'purged' | 'seek'): void {
    const { floor, lanes } = this.position;
    this.trace?.add('dropped', { baseOffset: floor, count: endOffset - floor }, { reason, lanes });
  }

  deadLetter(part: TrackedRun, reason: DeadLetterReason, fullDetail: string | null): void {
    if (part.status.state !== 'dead-lettering' && (reason === 'rejected' || reason === 'expired')) {
      this.trace?.add(reason, part, { detail: fullDetail });
    }
    if (!this.movesDeadLetters) {
      if (reason === 'overflow') return this.drop(part, reason);
      this.trace?.add('dropped', part, { reason });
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
    if (taken.divergedAt === null) this.recount(taken.passedCount, taken.logStartOffset);
    else this.#cutTail(taken.divergedAt, taken.passedCount);
    if (!this.#isNew)
      this.traceUntaken(Math.min(taken.logStartOffset, taken.position.floor), 'deleted');
    this.position = taken.position;
    if (before.floor < taken.logStartOffset) this.lookahead = null;
    this.lookahead?.subtract(taken.runs);
    const runs = this.ttlGrace.extend(taken.runs, this.table.readyCount, nowMs);
    for (const run of runs) this.#admitRun(run, nowMs);
    this.totals.filtered += taken.filteredCount;
    this.totals.duplicates += taken.duplicateCount;
    const unwantedCount = taken.filteredCount + taken.duplicateCount + taken.skippedCount;
    this.ledger.skipped += taken.skippedCount;
    this.ledger.passedCount += countOf(taken.runs) + unwantedCount;
    // Cursors that only followed the clock are not worth a write.
    if (unwantedCount > 0) this.version += 1;
    if (taken.position.floor !== before.floor) {
      this.version += 1;
      // They were counted when they were cancelled, and again when the take skipped them.
      this.ledger.replayed += this.#removeCancelled(before.floor, taken.position.floor);
    }
    this.dropBelow(taken.logStartOffset);
    this.advance(nowMs);
  }

  /** Accounts for what retention or compaction has removed ahead of the position. */
  recount(passedCount: PassedCount, logStartOffset: Offset): void {
    const { ledger, position } = this;
    if (passedCount === null || passedCount === ledger.passedCount) return;
    const count = passedCount - ledger.passedCount;
    ledger.passedCount = passedCount;
    this.version += 1;
    if (count < 0 || position.floor >= logStartOffset) {
      // Compaction has turned taken messages into gaps, which must not count a second time.
      ledger.skipped += count;
    } else if (this.#isNew) {
      ledger.startOffset += count;
    } else {
      const lostCount = Math.max(0, count - this.#removeCancelled(position.floor, logStartOffset));
      this.totals.dropped += lostCount;
      ledger.deletedUnread += lostCount;
    }
  }

  /** Drops what retention has deleted. A leased message can still be acknowledged. */
  dropBelow(logStartOffset: Offset): void {
    for (const part of this.table.within({ baseOffset: 0, count: logStartOffset })) {
      const { state } = part.status;
      if (state === 'leased' || state === 'cancelled') continue;
      this.drop(part, 'deleted');
      this.ledger.deletedUnread += part.count;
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

  /** A new position starts wherever the log does, so it has lost nothing. */
  get #isNew(): boolean {
    return this.position.seenOffset === 0 && this.subscription.startOffsets.length === 0;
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

  #cutTail(divergedAt: Offset, passedCount: PassedCount): void {
    const { ledger } = this;
    for (const { status, count } of this.table.within({
      baseOffset: divergedAt,
      count: Infinity,
    })) {
      if (status.state === 'cancelled') ledger.lostTail += count;
      else ledger.truncated += count;
    }
    const lostCount = ledger.passedCount - (passedCount ?? divergedAt);
    // Negative if retention has overtaken the position too.
    if (lostCount < 0) ledger.skipped -= lostCount;
    else ledger.lostTail += lostCount;
    ledger.passedCount -= lostCount;
    this.reset(divergedAt);
  }

  #removeCancelled(from: Offset, to: Offset): number {
    const { table } = this;
    if (table.counts.cancelled === 0) return 0;
    const parts = table.within({ baseOffset: from, count: to - from });
    const cancelled = parts.filter(({ status }) => status.state === 'cancelled');
    for (const part of cancelled) table.remove(part);
    return countOf(cancelled);
  }
}
