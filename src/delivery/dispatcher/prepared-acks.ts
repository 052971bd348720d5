/**
 * The dispatcher's part in atomic commits. Preparing an ack transfers its lease to the commit's
 * token, as an owner without a process or a deadline, so only the coordinator's decision ends it.
 * The coordinator pushes a commit. An abort is never pushed: the dispatcher asks for it.
 */
import type { Deadline } from '../../base/deadlines.js';
import type { WallMs } from '../../base/units.js';
import { isToken } from '../atomic/commit-token.js';
import { PREPARED_WAIT_MS } from '../atomic/limits.js';
import type { ConsumerLeases, LeaseRun } from '../dispatcher-calls.js';
import { canBeSettled, dispose, isLease, release } from './leases.js';
import type { RequestOf, SubscriptionHost } from './subscription-host.js';
import type { SubscriptionState } from './subscription-state.js';
import { countOf, type Leasing, type TrackedRun } from './tracked-run.js';

const ACK = { kind: 'ack' } as const;

export class PreparedAcks {
  readonly #state: SubscriptionState;
  readonly #host: SubscriptionHost;
  /** By token, when to ask the coordinator. Each prepare replaces the timer. */
  readonly #timers = new Map<string, Deadline>();

  constructor(state: SubscriptionState, host: SubscriptionHost) {
    this.#state = state;
    this.#host = host;
    for (const owner of state.table.leasesByConsumer.keys()) if (isToken(owner)) this.#watch(owner);
  }

  /** Returns false, and changes nothing, if one of the leases has ended. */
  prepare({ token, leases }: RequestOf<'prepareAcks'>): boolean {
    if (!this.#areHeld(leases, token)) return false;
    const owner = { consumerId: token, process: null };
    let from: Leasing | undefined;
    let to: Leasing | undefined;
    for (const part of this.#partsOf(leases)) {
      // Runs that share a status go on sharing it, which keeps the record small.
      if (part.status !== from) to = { ...(part.status as Leasing), owner, untilMs: null };
      from = part.status as Leasing;
      this.#state.table.update(part, to as Leasing);
    }
    this.#watch(token);
    return true;
  }

  commit({ token }: RequestOf<'commitAcks'>, nowMs: WallMs): null {
    for (const run of this.#take(token)) dispose(this.#state, run, ACK, nowMs);
    return null;
  }

  /** A commit in one phase. Returns false, and changes nothing, if one of the leases has ended. */
  ackAll({ leases, isRetry }: RequestOf<'ackAll'>, nowMs: WallMs): boolean {
    const state = this.#state;
    if (this.#areHeld(leases, null)) {
      for (const part of this.#partsOf(leases)) dispose(state, part, ACK, nowMs);
      return true;
    }
    const isSettled = (run: LeaseRun): boolean =>
      state.table.within(run).length === 0 && canBeSettled(state, run);
    return isRetry && leases.every(({ runs }) => runs.every(isSettled));
  }

  close(): void {
    for (const token of this.#timers.keys()) this.#unwatch(token);
  }

  #areHeld(leases: readonly ConsumerLeases[], token: string | null): boolean {
    return leases.every(({ consumerId, runs }) =>
      runs.every((run) => {
        const parts = this.#state.table.within(run);
        const isHeld = ({ status }: TrackedRun): boolean =>
          isLease(status, run) && [consumerId, token].includes(status.owner.consumerId);
        return countOf(parts) === run.count && parts.every(isHeld);
      }),
    );
  }

  /** Lazy, because changing one run splits its neighbours. */
  *#partsOf(leases: readonly ConsumerLeases[]): Generator<TrackedRun> {
    for (const { runs } of leases) for (const run of runs) yield* this.#state.table.within(run);
  }

  #take(token: string): TrackedRun[] {
    this.#unwatch(token);
    return [...(this.#state.table.leasesByConsumer.get(token) ?? [])];
  }

  #watch(token: string): void {
    const host = this.#host;
    const timer = host.deadlines.create(() => {
      host.isCommitAborted(token, (isAborted) => {
        // The response says nothing about an attempt that has prepared since the request.
        if (this.#timers.get(token) !== timer) return;
        if (isAborted) this.#abort(token);
        else this.#watch(token);
      });
    });
    this.#unwatch(token);
    this.#timers.set(token, timer);
    host.deadlines.set(timer, host.now() + PREPARED_WAIT_MS);
  }

  #unwatch(token: string): void {
    const timer = this.#timers.get(token);
    if (timer !== undefined) this.#host.deadlines.cancel(timer);
    this.#timers.delete(token);
  }

  #abort(token: string): void {
    const nowMs = this.#host.wallMs();
    for (const run of this.#take(token)) {
      release(this.#state, run, 'released', 0, 'the transaction was aborted', nowMs);
    }
    this.#host.wake();
  }
}
