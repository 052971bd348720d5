/**
 * The waiting lease requests of one subscription partition, served by priority and then by arrival.
 *
 * Each request draws a ticket, and a take covers the tickets that were drawn before it was sent.
 * A request is served without a take only if the log cannot improve the response. So it sees every
 * message that was confirmed before it, and a new high priority overtakes the tracked messages.
 * With selectors or message groups, `selective-leasing.ts` serves the requests instead.
 */
import type { Deadline } from '../../base/deadlines.js';
import { groupBy } from '../../base/group-by.js';
import type { Leased, LeaseOwner, LeaseRequest } from '../dispatcher-calls.js';
import { selectionOf } from '../filter/classifier.js';
import { dropsOldest, measure } from './backlog.js';
import { type Grant, grant, grantInTurns } from './leases.js';
import {
  ROUND_ROBIN_COUNT_MAX,
  SOURCE_PATIENCE_MS,
  SOURCE_POLL_MS,
  SOURCE_RETRY_MS,
  TAKE_COUNT_MAX,
} from './limits.js';
import { type ReadyConsumer, ReturningConsumers } from './returning-consumers.js';
import { leasableCount } from './run-table.js';
import { SelectiveLeasing, type SelectiveWaiter } from './selective-leasing.js';
import { ask, isDrained, type SourceTasks, type Task } from './source-tasks.js';
import type { Reply, SubscriptionHost } from './subscription-host.js';
import type { SubscriptionState } from './subscription-state.js';
import { countOf } from './tracked-run.js';

const NOTHING_LEASED: Leased = { runs: [], deadlineMs: null, hasMore: false };

/** `hasMore` wakes the consumers that wait behind a probe, so that they learn of it too. */
const SELECTOR_FAILED: Leased = { ...NOTHING_LEASED, hasMore: true, isSelectorFailed: true };

type Waiter = SelectiveWaiter & { readonly reply: Reply<Leased>; readonly timer: Deadline };

type WaiterGrant = Grant & { readonly waiter: Waiter };

/** The waiters of one priority. */
type Level = { priority: number; waiters: Iterable<Waiter>; count: number; demand: number };

export class LeaseQueue {
  readonly #state: SubscriptionState;
  readonly #host: SubscriptionHost;
  readonly #tasks: SourceTasks;
  readonly #waiters = new Set<Waiter>();
  /** The waiters whose wait time is over. */
  readonly #overdue = new Set<Waiter>();
  readonly #backoff: Deadline;
  readonly #returning: ReturningConsumers;
  readonly #selective: SelectiveLeasing<Waiter, WaiterGrant>;
  #demand = 0;
  /** The waiters with a selector. */
  #selectiveCount = 0;
  /** The waiters with a priority other than 0. */
  #prioritizedCount = 0;
  #lastTicket = 0;
  /** For tickets up to this one, the best messages are tracked. Valid for one step. */
  #rankedTicket = 0;
  /** For tickets up to this one, all due messages are tracked. */
  #drainedTicket = 0;
  #isTaking = false;
  #hasUntaken = true;
  /** In the last step. */
  #hasGranted = false;

  constructor(state: SubscriptionState, host: SubscriptionHost, tasks: SourceTasks) {
    this.#state = state;
    this.#host = host;
    this.#tasks = tasks;
    this.#backoff = host.deadlines.create(host.wake);
    this.#returning = new ReturningConsumers(host);
    this.#selective = new SelectiveLeasing<Waiter, WaiterGrant>(state, host, tasks, {
      waiters: this.#waiters,
      overdue: this.#overdue,
      lastTicket: () => this.#lastTicket,
      isSourceDown: () => this.#isSourceDown,
      onUnavailable: () => this.#backOff(),
      levels: () => this.#levels(),
      isOutranked: (priority) => this.#returning.holdsBack(priority, false),
      startGrant: (waiter) => this.#startGrant(waiter),
      respond: (each, hasMore) => this.#respond(each, hasMore),
      endEmpty: (waiter) => this.#endEmpty(waiter),
      endUnavailable: (waiter) => this.#end(waiter, 'UNAVAILABLE'),
      endFailed: (waiter) => this.#end(waiter, SELECTOR_FAILED),
      onFilterFailed: () => this.#onFilterFailed(),
    });
    state.ttlGrace.readyConsumers = () => this.#readyConsumers();
  }

  /** The last step leased nothing, and a take that does not wait is on its way. */
  get isAboutToLease(): boolean {
    return (this.#isTaking || this.#selective.isBusy) && !this.#hasGranted;
  }

  /** Returns a function that ends the wait. */
  add(request: LeaseRequest, reply: Reply<Leased>): () => void {
    const { deadlines, now, wake } = this.#host;
    const timer = deadlines.create(() => {
      if (this.#overdue.has(waiter)) return this.#end(waiter, 'UNAVAILABLE');
      this.#overdue.add(waiter);
      deadlines.set(timer, now() + SOURCE_PATIENCE_MS);
      wake();
    });
    const demand = Math.max(1, Math.min(request.countMax, TAKE_COUNT_MAX));
    const selection = request.selector === undefined ? null : selectionOf(request.selector);
    const waiter: Waiter = { ticket: ++this.#lastTicket, request, demand, selection, reply, timer };
    if (selection !== null) this.#selectiveCount++;
    this.#waiters.add(waiter);
    this.#demand += demand;
    this.#returning.delete(request.owner.consumerId);
    if (request.turn?.priority) this.#prioritizedCount++;
    if (request.waitMs === 0) timer.fire();
    else deadlines.set(timer, now() + request.waitMs);
    return () => this.#end(waiter, NOTHING_LEASED);
  }

  endWaits(isEnded: (owner: LeaseOwner) => boolean): void {
    for (const waiter of [...this.#waiters]) {
      if (isEnded(waiter.request.owner)) this.#end(waiter, NOTHING_LEASED);
    }
  }

  policyChanged(): void {
    this.#drainedTicket = 0;
    this.#selective.policyChanged();
    this.#tasks.endPoll();
  }

  step(): void {
    const { policy, table } = this.#state;
    this.#hasGranted = false;
    if (!policy.isPaused && this.#selectiveCount + table.groups.readyRunCount > 0) {
      this.#rankedTicket = 0;
      return this.#selective.step();
    }
    const heldCount = policy.isPaused ? 0 : this.#serve();
    this.#rankedTicket = 0;
    const isStopped = policy.isPaused || this.#state.takeCountMax === 0;
    const isSourceDown = this.#isSourceDown;
    for (const waiter of [...this.#overdue]) {
      if (isStopped || waiter.ticket <= this.#drainedTicket) this.#endEmpty(waiter);
      else if (isSourceDown) this.#end(waiter, 'UNAVAILABLE');
    }
    if (isStopped || this.#waiters.size === heldCount) return this.#tasks.endPoll();
    if (this.#isTaking || isSourceDown) return;
    // What overflowed before a request arrived has to be dropped first.
    const mayOverflow = dropsOldest(policy) && this.#drainedTicket < this.#lastTicket;
    if (this.#overdue.size === 0 && table.readyCount === 0 && !mayOverflow) {
      return this.#tasks.maybePoll(this.#take(SOURCE_POLL_MS), this.#onUnavailable);
    }
    this.#isTaking = true;
    this.#tasks.add(this.#take(0), this.#onUnavailable);
  }

  close(): void {
    for (const waiter of this.#waiters) this.#remove(waiter);
    this.#host.deadlines.cancel(this.#backoff);
    this.#returning.close();
    this.#selective.close();
  }

  get #isSourceDown(): boolean {
    return this.#backoff.at < Infinity;
  }

  readonly #onUnavailable = (): void => {
    this.#isTaking = false;
    this.#backOff();
  };

  #onFilterFailed(): void {
    for (const waiter of [...this.#waiters]) this.#end(waiter, SELECTOR_FAILED);
    this.#backOff();
  }

  #backOff(): void {
    this.#host.deadlines.set(this.#backoff, this.#host.now() + SOURCE_RETRY_MS);
  }

  /** Returns how many waiters are held back for a consumer that is about to ask again. */
  #serve(): number {
    const { table } = this.#state;
    if (table.readyCount === 0) return 0;
    let heldCount = 0;
    for (const level of this.#levels()) {
      const isShareUneven = level.count < table.readyCount && table.readyCount < level.demand;
      const isHeld = heldCount > 0 || this.#returning.holdsBack(level.priority, isShareUneven);
      // Consumers that take turns get their shares in one step.
      let isRoundOpen = false;
      for (const waiter of level.waiters) {
        if (table.readyCount === 0) return 0;
        const hasTurn = this.#hasTurn(waiter);
        if (hasTurn && isHeld) heldCount++;
        else if ((hasTurn && isRoundOpen) || this.#canServe(waiter)) {
          if (!isRoundOpen && this.#maybeDealSingly(level)) break;
          this.#grantBlock(waiter, level);
          isRoundOpen = true;
        } else return 0;
      }
    }
    return table.readyCount === 0 ? 0 : heldCount;
  }

  #levels(): Level[] {
    const all = this.#waiters;
    if (this.#prioritizedCount === 0) {
      return [{ priority: 0, waiters: all, count: all.size, demand: this.#demand }];
    }
    const groups = groupBy([...all], ({ request }) => request.turn?.priority ?? 0);
    return Array.from(groups, ([priority, waiters]) => {
      const demand = waiters.reduce((sum, waiter) => sum + waiter.demand, 0);
      return { priority, waiters, count: waiters.length, demand };
    }).sort((a, b) => b.priority - a.priority);
  }

  #hasTurn(waiter: Waiter): boolean {
    return waiter.request.turn !== undefined && !this.#overdue.has(waiter);
  }

  /** Serves the whole level, if all of it takes turns and each share is a few messages. */
  #maybeDealSingly({ waiters, count }: Level): boolean {
    const { readyCount } = this.#state.table;
    if (count < 2 || readyCount <= count || readyCount > ROUND_ROBIN_COUNT_MAX) return false;
    const all = [...waiters];
    if (!all.every((waiter) => this.#hasTurn(waiter))) return false;
    const grants = all.map((waiter) => this.#startGrant(waiter));
    for (const each of grantInTurns(this.#state, grants)) this.#respond(each);
    return true;
  }

  #grantBlock(waiter: Waiter, level: Level): void {
    const { table } = this.#state;
    // Too few messages are shared out, so that one large prefetch leaves no consumer idle.
    const evenShare = Math.ceil(table.readyCount / level.count);
    level.count -= 1;
    level.demand -= waiter.demand;
    const share = Math.max(evenShare, table.readyCount - level.demand);
    const block = this.#startGrant(waiter);
    grant(this.#state, block, share);
    this.#respond(block);
  }

  #startGrant(waiter: Waiter): WaiterGrant {
    const { owner, consumer, leaseMs, countMax, bytesMax } = waiter.request;
    this.#remove(waiter);
    const atMs = this.#host.wallMs();
    const untilMs = leaseMs === null ? null : atMs + leaseMs;
    const countLeft = Math.min(countMax, waiter.demand);
    return { waiter, owner, consumer, atMs, untilMs, runs: [], countLeft, bytesLeft: bytesMax };
  }

  #respond({ waiter, runs, owner, untilMs: deadlineMs }: WaiterGrant, hasMore?: boolean): void {
    const { table } = this.#state;
    this.#hasGranted = true;
    this.#returning.add(waiter.request, countOf(runs));
    hasMore ??= table.readyCount > 0 || this.#hasUntaken;
    const leased: Leased = { runs, deadlineMs, hasMore };
    const hasGroups = table.groups.hasMember(owner.consumerId);
    waiter.reply.commit(hasGroups ? { ...leased, hasGroups } : leased);
  }

  *#readyConsumers(): Iterable<ReadyConsumer> {
    yield* this.#returning.values();
    for (const { request, demand } of this.#waiters) {
      if (request.turn !== undefined) yield { ...request.turn, credit: demand };
    }
  }

  #canServe({ ticket, demand }: Waiter): boolean {
    if (ticket <= this.#rankedTicket || ticket <= this.#drainedTicket) return true;
    if (this.#isSourceDown || this.#state.takeCountMax === 0) return true;
    const { policy } = this.#state;
    return !dropsOldest(policy) && this.#priorityAt(demand) >= policy.priorityMax;
  }

  /** The priority of the nth ready message, or -1 if there are fewer. */
  #priorityAt(n: number): number {
    let count = 0;
    for (const run of this.#state.table.ready) {
      count += leasableCount(run);
      if (count >= n) return run.priority;
    }
    return -1;
  }

  *#take(waitMs: number): Task {
    const state = this.#state;
    const { table } = state;
    const ticket = this.#lastTicket;
    if (waitMs === 0 && dropsOldest(state.policy)) yield* measure(state, this.#host);
    const demand = Math.min(this.#demand, TAKE_COUNT_MAX);
    // The search for a free key doubles its step.
    const blockedCount = table.readyCount < demand ? table.counts.available - table.readyCount : 0;
    const countMax = Math.min(Math.max(demand, blockedCount), state.takeCountMax);
    const taken = countMax === 0 ? null : yield* ask('take', { mode: 'next', countMax, waitMs });
    this.#isTaking = false;
    if (taken === null) return;
    if (taken.isFilterFailed) return this.#onFilterFailed();

    const priority = this.#priorityAt(demand);
    const hasRuns = taken.runs.length > 0;
    // Messages that would only queue behind the tracked ones are left in the log.
    const isSurplus = hasRuns && taken.runs.every((run) => run.priority <= priority);
    if (isSurplus) state.dropBelow(taken.logStartOffset);
    else state.admit(taken, this.#host.wallMs());
    this.#selective.noteTake(ticket, taken, isSurplus ? null : countMax);
    this.#hasUntaken = isSurplus || !isDrained(taken, countMax);
    if (!this.#hasUntaken) this.#drainedTicket = ticket;
    else if (taken.isCaughtUp ? table.readyCount >= demand : hasRuns) this.#rankedTicket = ticket;
  }

  #endEmpty(waiter: Waiter): void {
    this.#returning.add(waiter.request, 0);
    this.#end(waiter, NOTHING_LEASED);
  }

  #end(waiter: Waiter, response: Leased | 'UNAVAILABLE'): void {
    if (!this.#waiters.has(waiter)) return;
    this.#remove(waiter);
    waiter.reply.send(response);
  }

  #remove(waiter: Waiter): void {
    this.#waiters.delete(waiter);
    this.#overdue.delete(waiter);
    this.#demand -= waiter.demand;
    if (waiter.selection !== null) this.#selectiveCount--;
    if (waiter.request.turn?.priority) this.#prioritizedCount--;
    this.#host.deadlines.cancel(waiter.timer);
  }
}
