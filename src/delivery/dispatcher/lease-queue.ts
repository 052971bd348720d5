/**
 * The waiting lease requests of one subscription partition, served in order of arrival.
 *
 * Each request draws a ticket, and a take covers the tickets that were drawn before it was sent.
 * A request is served without a take only if the log cannot improve the response. So it sees every
 * message that was confirmed before it, and a new high priority overtakes the tracked messages.
 */
import type { Deadline } from '../../base/deadlines.js';
import type { Leased, LeaseOwner, LeaseRequest } from '../dispatcher-calls.js';
import { dropsOldest, measure } from './backlog.js';
import { grant } from './leases.js';
import { SOURCE_PATIENCE_MS, SOURCE_POLL_MS, SOURCE_RETRY_MS, TAKE_COUNT_MAX } from './limits.js';
import { leasableCount } from './run-table.js';
import { ask, isDrained, type SourceTasks, type Task } from './source-tasks.js';
import type { Reply, SubscriptionHost } from './subscription-host.js';
import type { SubscriptionState } from './subscription-state.js';

const NOTHING_LEASED: Leased = { runs: [], deadlineMs: null, hasMore: false };

type Waiter = {
  readonly ticket: number;
  readonly request: LeaseRequest;
  /** The ready messages that would satisfy it. */
  readonly demand: number;
  readonly reply: Reply<Leased>;
  readonly timer: Deadline;
};

export class LeaseQueue {
  readonly #state: SubscriptionState;
  readonly #host: SubscriptionHost;
  readonly #tasks: SourceTasks;
  readonly #waiters = new Set<Waiter>();
  /** The waiters whose wait time is over. */
  readonly #overdue = new Set<Waiter>();
  readonly #backoff: Deadline;
  #demand = 0;
  #lastTicket = 0;
  /** For tickets up to this one, the best messages are tracked. Valid for one step. */
  #rankedTicket = 0;
  /** For tickets up to this one, all due messages are tracked. */
  #drainedTicket = 0;
  #isTaking = false;
  #hasUntaken = true;

  constructor(state: SubscriptionState, host: SubscriptionHost, tasks: SourceTasks) {
    this.#state = state;
    this.#host = host;
    this.#tasks = tasks;
    this.#backoff = host.deadlines.create(host.wake);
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
    const waiter: Waiter = { ticket: ++this.#lastTicket, request, demand, reply, timer };
    this.#waiters.add(waiter);
    this.#demand += demand;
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
    this.#tasks.endPoll();
  }

  step(): void {
    const { policy, table } = this.#state;
    if (!policy.isPaused) this.#serve();
    this.#rankedTicket = 0;
    const isStopped = policy.isPaused || this.#state.takeCountMax === 0;
    const isSourceDown = this.#isSourceDown;
    for (const waiter of [...this.#overdue]) {
      if (isStopped || waiter.ticket <= this.#drainedTicket) this.#end(waiter, NOTHING_LEASED);
      else if (isSourceDown) this.#end(waiter, 'UNAVAILABLE');
    }
    if (isStopped || this.#waiters.size === 0) return this.#tasks.endPoll();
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
  }

  get #isSourceDown(): boolean {
    return this.#backoff.at < Infinity;
  }

  readonly #onUnavailable = (): void => {
    this.#isTaking = false;
    this.#host.deadlines.set(this.#backoff, this.#host.now() + SOURCE_RETRY_MS);
  };

  #serve(): void {
    const { table } = this.#state;
    for (const waiter of this.#waiters) {
      if (table.readyCount === 0 || !this.#canServe(waiter)) return;
      // Too few messages are shared out, so that one large prefetch leaves no consumer idle.
      const evenShare = Math.ceil(table.readyCount / this.#waiters.size);
      this.#remove(waiter);
      const share = Math.max(evenShare, table.readyCount - this.#demand);
      const { request } = waiter;
      const deadlineMs = request.leaseMs === null ? null : this.#host.wallMs() + request.leaseMs;
      const countMax = Math.min(request.countMax, waiter.demand, share);
      const runs = grant(this.#state, request, countMax, deadlineMs);
      waiter.reply.commit({ runs, deadlineMs, hasMore: table.readyCount > 0 || this.#hasUntaken });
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

    const priority = this.#priorityAt(demand);
    const hasRuns = taken.runs.length > 0;
    // Messages that would only queue behind the tracked ones are left in the log.
    const isSurplus = hasRuns && taken.runs.every((run) => run.priority <= priority);
    if (isSurplus) state.dropBelow(taken.logStartOffset);
    else state.admit(taken, this.#host.wallMs());
    this.#hasUntaken = isSurplus || !isDrained(taken, countMax);
    if (!this.#hasUntaken) this.#drainedTicket = ticket;
    else if (taken.isCaughtUp ? table.readyCount >= demand : hasRuns) this.#rankedTicket = ticket;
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
    this.#host.deadlines.cancel(waiter.timer);
  }
}
