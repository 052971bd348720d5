/**
 * One consumer's session with the dispatcher of one partition. Its leases are bound to this process
 * and survive a change of dispatcher. Callbacks never run inside a call to this class.
 *
 * Requests leave at the end of the event loop iteration, in this order:
 *  1. `sync`, alone, after a return or an indefinite lease request. It undoes undelivered leases.
 *  2. Settlements, one request at a time, repeated until they have an outcome.
 *  3. The lease request, so that it sees what was released before it.
 */
import { isDeepStrictEqual } from 'node:util';
import { assert } from '../../base/assert.js';
import type { LograftError } from '../../base/errors.js';
import type { Offset } from '../../base/units.js';
import { randomUuid } from '../../base/uuid.js';
import type {
  Disposition,
  Leased,
  LeaseRequest,
  LeaseRun,
  SubscriptionPartition,
} from '../../delivery/dispatcher-calls.js';
import { gather } from '../gather.js';
import type { DeliveryFailure, SettleResult } from './delivery-types.js';
import { HeldLeases } from './held-leases.js';
import { mergeRuns, splitRuns } from './lease-runs.js';
import { BACKOFF_MS_MAX, POLL_MS_MAX } from './limits.js';
import { settleMerged } from './settle-merged.js';
import type { Subscriber } from './subscriber.js';

type OnSettled = (result: SettleResult) => void;
type Settlement = {
  readonly run: LeaseRun;
  disposition: Disposition;
  readonly done: OnSettled | undefined;
};
type PendingLease = {
  readonly request: Omit<LeaseRequest, 'owner'>;
  readonly done: (result: Leased | DeliveryFailure) => void;
  /** Null until the request has been sent. */
  cancel: (() => void) | null;
  isInterrupted: boolean;
};

/** More abandoned runs than this are reported at once. */
const ABANDONED_RUNS_MAX = 1_024;
/** The response to a request that was interrupted or lost. */
export const NOTHING: Leased = { runs: [], deadlineMs: null, hasMore: false };

export class PartitionLeases {
  readonly target: SubscriptionPartition;
  readonly #subscriber: Subscriber;
  readonly #onLost: ((leases: readonly LeaseRun[]) => void) | undefined;
  readonly #consumerId = randomUuid();
  readonly #held = new HeldLeases();
  /** No longer held, but no sync may end them until their atomic commit has a result. */
  readonly #committing = new Set<readonly LeaseRun[]>();
  /** Delivered leases that ended here, and may not have at the dispatcher. For the next sync. */
  #abandoned: LeaseRun[] = [];
  #lease: PendingLease | null = null;
  #unsent: Settlement[] = [];
  /** Unsent extensions by offset. A repeated one replaces the last, which bounds `#unsent`. */
  readonly #extensions = new Map<Offset, Settlement>();
  #inFlight: 'settle' | 'sync' | null = null;
  #needsSync = false;
  /** The dispatcher has given it a message group at some time. */
  #hasGroups = false;
  #keepsGroups = false;
  #isScheduled = false;
  #isClosed = false;
  readonly #afterIdle: (() => void)[] = [];

  /** `onLost` gets the leases that ended without being settled, one run per message. */
  constructor(
    subscriber: Subscriber,
    partition: number,
    onLost?: (leases: readonly LeaseRun[]) => void,
  ) {
    this.target = subscriber.target(partition);
    this.#subscriber = subscriber;
    this.#onLost = onLost && subscriber.boundary.guard(onLost);
  }

  /** Excludes messages whose settlement has not committed yet. */
  get size(): number {
    return this.#held.size;
  }

  get isLeasing(): boolean {
    return this.#lease !== null;
  }

  get hasGroups(): boolean {
    return this.#hasGroups;
  }

  /** No request that could change anything is pending. */
  get isIdle(): boolean {
    if (this.#committing.size > 0) return false;
    return (
      !this.#lease?.request.countMax &&
      !this.#needsSync &&
      !this.#inFlight &&
      this.#unsent.length === 0
    );
  }

  get consumerId(): string {
    return this.#consumerId;
  }

  /** Why the session may not settle messages now, or null. */
  accessError(): LograftError | null {
    return this.#subscriber.accessError();
  }

  holds(offset: Offset, attempt?: number, generation?: number): boolean {
    return this.#held.has(offset, attempt, generation);
  }

  /** One request at a time. It may respond without runs before its wait is over. */
  lease(request: PendingLease['request'], done: PendingLease['done']): void {
    assert(this.#lease === null, 'one lease request at a time', this.target);
    this.#lease = { request, done, cancel: null, isInterrupted: this.#isClosed };
    this.#schedule();
  }

  /** Ends the wait of the lease request, if there is one. */
  interrupt(): void {
    if (this.#lease === null) return;
    this.#lease.isInterrupted = true;
    this.#schedule();
  }

  /** Returns false, and does nothing, unless all of the offsets are held. */
  settle(baseOffset: Offset, count: number, disposition: Disposition, done?: OnSettled): boolean {
    const runs = count > 0 ? this.#held.runsAt(baseOffset, count) : null;
    if (runs === null) return false;
    const failure = this.#subscriber.failure();
    if (disposition.kind === 'return') {
      // The next lease reuses the attempt number, so a resent settlement could undo that one.
      for (const run of runs) this.#held.delete(run);
      this.#requestSync();
      if (done !== undefined) this.#subscriber.boundary.clock.soon(() => done('ok'));
    } else if (failure !== null) {
      this.#subscriber.boundary.clock.soon(() => done?.(failure));
    } else if (done === undefined || runs.length === 1) {
      for (const run of runs) this.#enqueue({ run, disposition, done });
    } else {
      gather<LeaseRun, SettleResult>(
        runs,
        (run, onSettled) => this.#enqueue({ run, disposition, done: onSettled }),
        (results) => done(results.find((result) => result !== 'ok') ?? 'ok'),
      );
    }
    return true;
  }

  /** Passes held leases to an atomic commit, which calls the result when it ends. */
  startCommit(runs: readonly LeaseRun[]): (isAcked: boolean) => void {
    for (const run of runs) this.#held.delete(run);
    this.#committing.add(runs);
    return (isAcked) => {
      this.#committing.delete(runs);
      if (isAcked) return;
      this.#abandon(runs);
      this.#requestSync();
    };
  }

  /** Ends the lease request, and calls back once the earlier settlements and returns commit. */
  flush(done: () => void): void {
    this.#afterIdle.push(done);
    this.interrupt();
    this.#schedule();
  }

  /** Lets other consumers have its message groups, each once its leases have ended. */
  leaveGroups(): void {
    this.#keepsGroups = false;
    if (this.#hasGroups) this.#requestSync();
  }

  /** Commits the earlier settlements and releases the rest, however long that takes. */
  close(done?: () => void): void {
    if (done !== undefined) this.#afterIdle.push(done);
    this.#isClosed = true;
    this.leaveGroups();
    this.#needsSync ||= this.#held.size > 0;
    this.#abandon(this.#held.runs());
    this.#held.clear();
    this.interrupt();
    this.#schedule();
  }

  #enqueue(settlement: Settlement): void {
    const { run, disposition, done } = settlement;
    this.#schedule();
    if (disposition.kind !== 'extend') {
      this.#held.delete(run);
    } else {
      this.#hold(run, disposition.leaseMs);
      const last = this.#extensions.get(run.baseOffset);
      if (done === undefined && last !== undefined && isDeepStrictEqual(last.run, run)) {
        last.disposition = disposition;
        return;
      }
      this.#extensions.set(run.baseOffset, settlement);
    }
    this.#unsent.push(settlement);
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#subscriber.boundary.clock.soon(() => {
      this.#isScheduled = false;
      this.#flush();
    });
  }

  #flush(): void {
    if (this.#lease?.isInterrupted) {
      if (this.#lease.cancel === null) this.#respond(NOTHING);
      // Cancelling a request that does not wait would only cost a sync.
      else if (this.#lease.request.waitMs > 0 || this.#isClosed) this.#lease.cancel();
    }
    // A sync would release the leases of a response that is still on its way.
    const isLeaseInFlight = this.#lease !== null && this.#lease.cancel !== null;
    if (this.#inFlight === null && this.#needsSync && !isLeaseInFlight) this.#sync();
    if (this.#inFlight === null && this.#unsent.length > 0) {
      const settlements = this.#unsent;
      this.#unsent = [];
      this.#extensions.clear();
      this.#sendSettlements(settlements, false);
    }
    if (this.#needsSync || this.#inFlight === 'sync' || this.#unsent.length > 0) return;
    if (this.#lease?.cancel === null && !this.#lease.isInterrupted) this.#sendLease(this.#lease);
    if (this.#inFlight !== null) return;
    for (const done of this.#afterIdle.splice(0)) this.#subscriber.boundary.run(done);
  }

  #sync(): void {
    const unsent = this.#unsent.filter(({ disposition }) => disposition.kind !== 'extend');
    const held = [...this.#held.runs(), ...mergeRuns(unsent.map(({ run }) => run))];
    for (const runs of this.#committing) for (const run of runs) held.push(run);
    const abandoned = this.#abandoned;
    const request = {
      consumerId: this.#consumerId,
      held,
      abandoned,
      keepsGroups: this.#keepsGroups,
    };
    this.#abandoned = [];
    this.#needsSync = false;
    this.#inFlight = 'sync';
    this.#subscriber.thread.call('sync', this.target, request, (result) => {
      this.#inFlight = null;
      this.#schedule();
      if (typeof result !== 'string') this.#lose(result.lost);
      else if (result !== 'UNKNOWN_SUBSCRIPTION') {
        this.#needsSync = true;
        this.#abandon(abandoned);
      }
    });
  }

  #sendSettlements(items: readonly Settlement[], isRetry: boolean): void {
    const request = { consumerId: this.#consumerId, items, isRetry };
    this.#inFlight = 'settle';
    settleMerged(this.#subscriber.thread.call, this.target, request, (outcomes) => {
      if (outcomes === 'UNAVAILABLE' || outcomes === 'INDEFINITE') {
        return this.#subscriber.boundary.clock.soon(() => this.#sendSettlements(items, true));
      }
      this.#inFlight = null;
      this.#schedule();
      items.forEach(({ run, disposition, done }, i) => {
        const result = typeof outcomes === 'string' ? outcomes : (outcomes[i] as SettleResult);
        if (result !== 'ok' && disposition.kind === 'extend') this.#lose([run]);
        // Part of a refused run may still be leased.
        if (result !== 'ok' && run.count > 1) {
          this.#abandon([run]);
          this.#requestSync();
        }
        if (done !== undefined) this.#subscriber.boundary.run(() => done(result));
      });
    });
  }

  #abandon(runs: readonly LeaseRun[]): void {
    for (const run of runs) this.#abandoned.push(run);
    if (this.#abandoned.length > ABANDONED_RUNS_MAX) this.#requestSync();
  }

  #requestSync(): void {
    this.#needsSync = true;
    this.interrupt();
    this.#schedule();
  }

  #sendLease(pending: PendingLease): void {
    const { backend, thread } = this.#subscriber;
    const { countMax, leaseMs } = pending.request;
    const waitMs = Math.ceil(Math.min(pending.request.waitMs, POLL_MS_MAX));
    const failure = this.#subscriber.failure();
    const process = this.#subscriber.process();
    pending.cancel = () => {};
    if (failure !== null && failure !== 'UNAVAILABLE') return this.#respond(failure);
    if (failure !== null || process === null) {
      return backend.afterMetadataChange(BACKOFF_MS_MAX, () => this.#respond('UNAVAILABLE'));
    }
    const owner = { consumerId: this.#consumerId, process };
    const request = { owner, consumer: this.#subscriber.consumer, ...pending.request, waitMs };
    pending.cancel = thread.call('lease', this.target, request, (result) => {
      if (typeof result !== 'string' && !this.#isClosed) {
        if (result.hasGroups && result.runs.length > 0) {
          this.#hasGroups = true;
          this.#keepsGroups = true;
        }
        this.#reportLost(result.runs.flatMap((run) => this.#hold(run, leaseMs)));
        return this.#respond(result);
      }
      if (result === 'UNKNOWN_SUBSCRIPTION') return this.#respond(result);
      if (result === 'UNAVAILABLE') return this.#respond(pending.isInterrupted ? NOTHING : result);
      if (countMax > 0) this.#requestSync();
      this.#respond(NOTHING);
    });
  }

  #respond(result: Leased | DeliveryFailure): void {
    const pending = this.#lease;
    this.#lease = null;
    if (this.#needsSync) this.#schedule();
    this.#subscriber.boundary.run(() => pending?.done(result));
  }

  /** Uses this node's clock, which may differ from the dispatcher's. Returns replaced leases. */
  #hold(run: LeaseRun, leaseMs: number | null): LeaseRun[] {
    const { backend, thread } = this.#subscriber;
    if (leaseMs === null) return this.#held.set(run, Infinity);
    thread.ticker.add(this.#expire);
    return this.#held.set(run, backend.clock.wallMs() + leaseMs);
  }

  readonly #expire = (): void => {
    const { backend, thread } = this.#subscriber;
    if (this.#held.size === 0) thread.ticker.delete(this.#expire);
    const expired = this.#held.expire(backend.clock.wallMs());
    this.#abandon(mergeRuns(expired));
    this.#reportLost(expired);
  };

  #lose(runs: readonly LeaseRun[]): void {
    const isHeld = (run: LeaseRun) => this.holds(run.baseOffset, run.attempt, run.generation);
    const lost = splitRuns(runs).filter(isHeld);
    for (const run of lost) this.#held.delete(run);
    this.#reportLost(lost);
  }

  #reportLost(leases: readonly LeaseRun[]): void {
    if (leases.length > 0) this.#onLost?.(leases);
  }
}
