/**
 * Serves the lease queue while its requests cannot all lease the same messages: one of them has a
 * selector, or messages of a group are ready. A request that finds nothing among the tracked
 * messages has more taken from the log, in doubling steps, up to the cap on the tracked state.
 *
 * As in the lease queue, a request is served only after a take that was sent after it arrived. That
 * take shows the highest priority left in the log, and nothing below it is leased.
 */
import type { LeaseRequest } from '../dispatcher-calls.js';
import type { Selection } from '../filter/classifier.js';
import type { Taken } from '../message-source.js';
import { dropsOldest, measure } from './backlog.js';
import { ConsumerView } from './consumer-view.js';
import type { LabelIndex } from './label-index.js';
import { LabelIndexes } from './label-indexes.js';
import { type Grant, grant } from './leases.js';
import { ROUND_ROBIN_COUNT_MAX, SOURCE_POLL_MS, TAKE_COUNT_MAX } from './limits.js';
import { ask, isDrained, type SourceTasks, type Task } from './source-tasks.js';
import type { SubscriptionHost } from './subscription-host.js';
import type { SubscriptionState } from './subscription-state.js';

export type SelectiveWaiter = {
  readonly ticket: number;
  readonly request: LeaseRequest;
  /** The ready messages that would satisfy it. */
  readonly demand: number;
  readonly selection: Selection | null;
};

/** The lease queue, which keeps the waiters. */
export type WaiterQueue<W, G> = {
  readonly waiters: ReadonlySet<W>;
  readonly overdue: ReadonlySet<W>;
  lastTicket(): number;
  isSourceDown(): boolean;
  onUnavailable(): void;
  /** By consumer priority, highest first. */
  levels(): Iterable<{ readonly priority: number; readonly waiters: Iterable<W> }>;
  /** Whether a consumer of a higher priority is about to ask again. */
  isOutranked(priority: number): boolean;
  startGrant(waiter: W): G;
  respond(grant: G, hasMore: boolean): void;
  endEmpty(waiter: W): void;
  endUnavailable(waiter: W): void;
  endFailed(waiter: W): void;
  onFilterFailed(): void;
};

type Turn<W, G> = { readonly waiter: W; readonly view: ConsumerView; grant: G | null };

/** What the waiters that were not served need from the source. */
type Needs = {
  readonly labels: Set<LabelIndex>;
  /** A take that responds at once. */
  needsTake: boolean;
  /** Some waiter has found nothing among all tracked messages. */
  isStarved: boolean;
};

export class SelectiveLeasing<W extends SelectiveWaiter, G extends Grant> {
  /** A task that does not wait is on its way. Nothing is served meanwhile. */
  isBusy = false;

  readonly #state: SubscriptionState;
  readonly #host: SubscriptionHost;
  readonly #tasks: SourceTasks;
  readonly #queue: WaiterQueue<W, G>;
  readonly #indexes: LabelIndexes;
  /** For tickets up to this one, no due message in the log is above `#untakenPriority`. */
  #rankedTicket = 0;
  #untakenPriority = 0;
  /** For tickets up to this one, all due messages are tracked. */
  #drainedTicket = 0;
  /** New messages get their labels first, or requests without a selector would get them all. */
  #hasNewMessages = false;
  /** At the start of the step. Leasing splits runs, which must not change the rules within one. */
  #isFull = false;

  constructor(
    state: SubscriptionState,
    host: SubscriptionHost,
    tasks: SourceTasks,
    queue: WaiterQueue<W, G>,
  ) {
    this.#state = state;
    this.#host = host;
    this.#tasks = tasks;
    this.#queue = queue;
    this.#indexes = new LabelIndexes(state.table, host, () => {
      return new Set([...queue.waiters].flatMap(({ selection }) => selection?.classifier ?? []));
    });
  }

  policyChanged(): void {
    this.#drainedTicket = 0;
    this.#rankedTicket = 0;
  }

  /** Call for every take. `countMax` is null if its messages were left in the log. */
  noteTake(ticket: number, taken: Taken, countMax: number | null): void {
    const isEmptied = countMax !== null && isDrained(taken, countMax);
    const next = countMax === null ? taken.runs[0] : taken.runs.at(-1);
    if (countMax !== null && next !== undefined) this.#hasNewMessages = true;
    if (!isEmptied && next === undefined) return;
    if (isEmptied) this.#drainedTicket = ticket;
    this.#rankedTicket = ticket;
    this.#untakenPriority = isEmptied ? 0 : (next?.priority ?? 0);
  }

  step(): void {
    if (this.isBusy) return;
    const queue = this.#queue;
    const isSourceDown = queue.isSourceDown();
    if (this.#hasNewMessages && !isSourceDown) {
      this.#hasNewMessages = false;
      if (this.#incompleteIndexes().size > 0) return this.#start(this.#label());
    }
    this.#isFull = this.#state.takeCountMax === 0;
    const needs: Needs = { labels: new Set(), needsTake: false, isStarved: false };
    let isOutranked = false;
    for (const { priority, waiters } of queue.levels()) {
      isOutranked ||= queue.isOutranked(priority);
      const turns = Array.from(waiters, (waiter): Turn<W, G> => {
        const view = this.#viewOf(waiter);
        const takesTurns = waiter.request.turn !== undefined && !queue.overdue.has(waiter);
        view.isHeldBack = isOutranked && takesTurns;
        return { waiter, view, grant: null };
      });
      this.#deal(turns);
      for (const { waiter, view, grant } of turns) {
        if (grant !== null) continue;
        if (view.hasFailed) queue.endFailed(waiter);
        else if (this.#assess(waiter, view, needs)) isOutranked = true;
      }
    }
    if (isSourceDown) for (const waiter of [...queue.overdue]) queue.endUnavailable(waiter);
    else this.#askSource(needs);
  }

  close(): void {
    this.#indexes.close();
  }

  #viewOf({ request, selection }: W): ConsumerView {
    const labelled = selection && {
      index: this.#indexes.get(selection.classifier),
      label: selection.label,
    };
    return new ConsumerView(this.#state.table, request.owner.consumerId, labelled);
  }

  /** Each waiter leases in turn, so that new groups spread over the consumers. */
  #deal(turns: readonly Turn<W, G>[]): void {
    const { table } = this.#state;
    const cannotTake = this.#isFull || this.#queue.isSourceDown();
    const priorityMin = cannotTake ? 0 : this.#untakenPriority;
    const open = new Set(
      turns.filter(({ waiter }) => cannotTake || waiter.ticket <= this.#rankedTicket),
    );
    const { available } = table.counts;
    const share = available > ROUND_ROBIN_COUNT_MAX ? Math.ceil(available / open.size) : 1;
    /** Least recently served first. */
    const served = new Set<Turn<W, G>>();
    for (const turn of open) {
      open.delete(turn);
      const run = turn.view.first(Math.min(share, turn.grant?.countLeft ?? turn.waiter.demand));
      if (run === undefined || run.priority < priorityMin) continue;
      turn.grant ??= this.#queue.startGrant(turn.waiter);
      served.delete(turn);
      served.add(turn);
      if (grant(this.#state, turn.grant, share, run) > 0 && turn.grant.countLeft > 0)
        open.add(turn);
    }
    for (const { waiter, view, grant } of served) {
      const mayHaveMore = waiter.ticket > this.#drainedTicket || view.incompleteIndex !== null;
      const isProbe = waiter.request.countMax === 0;
      this.#queue.respond(grant as G, isProbe || mayHaveMore || view.first() !== undefined);
    }
  }

  /** For a waiter that got nothing. Returns whether it may be about to get something. */
  #assess(waiter: W, view: ConsumerView, needs: Needs): boolean {
    const queue = this.#queue;
    const run = view.first();
    if (run !== undefined && run.priority >= this.#untakenPriority) {
      needs.needsTake = true;
      return true;
    }
    const index = run === undefined ? view.incompleteIndex : null;
    if (index !== null) {
      needs.labels.add(index);
      needs.needsTake ||= waiter.ticket > this.#rankedTicket;
      return true;
    }
    const isOverdue = queue.overdue.has(waiter);
    const hasSeenAll = run === undefined && waiter.ticket <= this.#drainedTicket;
    if (isOverdue && (hasSeenAll || this.#isFull)) {
      queue.endEmpty(waiter);
    } else if (!view.isHeldBack) {
      needs.isStarved = true;
      needs.needsTake ||= isOverdue || run !== undefined;
    }
    return false;
  }

  #askSource({ labels, needsTake, isStarved }: Needs): void {
    const { policy, takeCountMax } = this.#state;
    // What overflowed before a request arrived has to be dropped first.
    const mayOverflow = dropsOldest(policy) && this.#drainedTicket < this.#queue.lastTicket();
    const canTake = takeCountMax > 0;
    if (!canTake && !this.#isFull) this.#host.wake();
    if (canTake && (needsTake || (isStarved && (mayOverflow || labels.size > 0)))) {
      this.#start(this.#takeAndLabel(isStarved));
    } else if (labels.size > 0) {
      this.#start(this.#indexes.fill(labels));
    } else if (canTake && isStarved) {
      this.#tasks.maybePoll(this.#take(SOURCE_POLL_MS, true), () => this.#queue.onUnavailable());
    } else {
      this.#tasks.endPoll();
    }
  }

  #start(task: Task): void {
    this.isBusy = true;
    this.#tasks.add(this.#whileBusy(task), () => {
      this.isBusy = false;
      this.#queue.onUnavailable();
    });
  }

  *#whileBusy(task: Task): Task {
    yield* task;
    this.isBusy = false;
  }

  *#takeAndLabel(isStarved: boolean): Task {
    yield* this.#take(0, isStarved);
    yield* this.#label();
  }

  *#label(): Task {
    this.#hasNewMessages = false;
    yield* this.#indexes.fill(this.#incompleteIndexes());
  }

  /** Those of the waiters that have nothing to lease yet. */
  #incompleteIndexes(): Set<LabelIndex> {
    const indexes = new Set<LabelIndex>();
    for (const waiter of this.#queue.waiters) {
      if (waiter.selection === null) continue;
      const view = this.#viewOf(waiter);
      const index = view.incompleteIndex;
      if (index !== null && !indexes.has(index) && view.first() === undefined) indexes.add(index);
    }
    return indexes;
  }

  *#take(waitMs: number, isStarved: boolean): Task {
    const state = this.#state;
    const ticket = this.#queue.lastTicket();
    if (waitMs === 0 && dropsOldest(state.policy)) yield* measure(state, this.#host);
    let demand = 0;
    for (const waiter of this.#queue.waiters) demand += waiter.demand;
    const { available } = state.table.counts;
    // With enough tracked messages, the take only looks at the next priority.
    const isLook = !isStarved && available >= Math.min(demand, TAKE_COUNT_MAX);
    const countMax = Math.min(isLook ? 1 : Math.max(demand, available, 1), state.takeCountMax);
    if (countMax === 0) return;
    const taken = yield* ask('take', { mode: 'next', countMax, waitMs });
    if (taken.isFilterFailed) return this.#queue.onFilterFailed();
    const isLeft = isLook && taken.runs.length > 0;
    if (isLeft) state.dropBelow(taken.logStartOffset);
    else state.admit(taken, this.#host.wallMs());
    this.noteTake(ticket, taken, isLeft ? null : countMax);
  }
}
