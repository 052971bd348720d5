/**
 * Serves the calls for one partition of one subscription. It does no I/O, and knows nothing of
 * replication: its host decides what committing means.
 */
import type { Deadline } from '../../base/deadlines.js';
import type { WallMs } from '../../base/units.js';
import type { DispatcherCalls, DispatcherError, LeaseOwner } from '../dispatcher-calls.js';
import type { Subscription } from '../subscription.js';
import { audit } from './audit.js';
import { capacityOf } from './backlog.js';
import { BacklogMonitor } from './backlog-monitor.js';
import { followClockStep } from './clock-steps.js';
import { DeadLetters } from './dead-letters.js';
import { DueMessages } from './due-messages.js';
import { LeaseQueue } from './lease-queue.js';
import { expireLeases, releaseOrphans, settle, sync } from './leases.js';
import { CALLS_PENDING_MAX, LEASE_GRACE_MS, WALL_CHECK_MS } from './limits.js';
import { MoveRunner } from './move-runner.js';
import { cancel, inspect, list, purge, seek, stats } from './operations.js';
import type { SubscriptionReport } from './ports.js';
import { PreparedAcks } from './prepared-acks.js';
import { Redrives } from './redrives.js';
import { wakeAtMs } from './run-table.js';
import { SourceTasks, type Task } from './source-tasks.js';
import type { Reply, RequestOf, ResponseOf, SubscriptionHost } from './subscription-host.js';
import type { SubscriptionState } from './subscription-state.js';

type Method = keyof DispatcherCalls;

type Call = {
  [M in Method]: { method: M; request: RequestOf<M>; reply: Reply<ResponseOf<M>> };
}[Method];

type PendingCall = { hasChanges: boolean; readonly done: (error: DispatcherError) => void };

export const NOT_CANCELLABLE = (): void => undefined;

export class SubscriptionDispatcher {
  readonly state: SubscriptionState;
  readonly #host: SubscriptionHost;
  readonly #tasks: SourceTasks;
  readonly #leaseQueue: LeaseQueue;
  readonly #monitor: BacklogMonitor;
  readonly #deadLetters: DeadLetters;
  readonly #redrives: Redrives;
  readonly #preparedAcks: PreparedAcks;
  /** In a holding topic, this takes from the source instead of the lease queue. */
  readonly #dueMessages: DueMessages | null;
  readonly #moves: MoveRunner;
  readonly #timer: Deadline;
  readonly #pending = new Set<PendingCall>();
  readonly #graceEndsAt: number;
  #advancedToMs: WallMs = 0;

  constructor(state: SubscriptionState, host: SubscriptionHost) {
    this.state = state;
    this.#host = host;
    this.#tasks = new SourceTasks(state, host);
    this.#leaseQueue = new LeaseQueue(state, host, this.#tasks);
    this.#monitor = new BacklogMonitor(state, host, this.#tasks);
    this.#deadLetters = new DeadLetters(state, host);
    this.#redrives = new Redrives(state, host, this.#tasks);
    this.#preparedAcks = new PreparedAcks(state, host);
    const due = state.policy.movesDueMessages ? new DueMessages(state, host, this.#tasks) : null;
    this.#dueMessages = due;
    this.#moves = new MoveRunner(state, host, due ? [due] : [this.#deadLetters, this.#redrives]);
    this.#timer = host.deadlines.create(host.wake);
    this.#graceEndsAt = state.table.counts.leased > 0 ? host.now() + LEASE_GRACE_MS : 0;
  }

  /** Valid once the current state is committed. */
  get report(): SubscriptionReport {
    const { subscription, floor, position } = this.state;
    return {
      subscriptionId: subscription.id,
      floor,
      seenLeaderEpoch: position.seenLeaderEpoch,
      capacity: capacityOf(this.state),
    };
  }

  get isAboutToLease(): boolean {
    return this.#leaseQueue.isAboutToLease;
  }

  call<M extends Method>(
    method: M,
    request: RequestOf<M>,
    done: (response: ResponseOf<M> | DispatcherError) => void,
  ): () => void {
    if (this.#pending.size >= CALLS_PENDING_MAX) {
      done('UNAVAILABLE');
      return NOT_CANCELLABLE;
    }
    const pending: PendingCall = { hasChanges: method === 'redrive', done };
    this.#pending.add(pending);
    const reply: Reply<ResponseOf<M>> = {
      send: (response) => {
        if (this.#pending.delete(pending)) done(response);
      },
      commit: (response) => {
        pending.hasChanges = true;
        this.#host.afterCommit(() => reply.send(response));
      },
    };
    this.#host.wake();
    const call = { method, request, reply } as Call;
    if (call.method === 'redrive') return this.#redrives.add(call.request, call.reply);
    if (call.method !== 'lease') this.#serve(call);
    else if (this.#isGone(call.request.owner)) reply.send('UNAVAILABLE');
    else return this.#leaseQueue.add(call.request, call.reply);
    return NOT_CANCELLABLE;
  }

  /** Applies a new policy, and ends the leases of processes that are gone. */
  metadataChanged(subscription: Subscription): void {
    const { state } = this;
    const { policy, version } = state;
    state.subscription = subscription;
    if (policy !== state.policy && JSON.stringify(policy) !== JSON.stringify(state.policy)) {
      this.#leaseQueue.policyChanged();
      this.#monitor.policyChanged();
      this.#deadLetters.policyChanged();
      this.#host.wake();
    }
    releaseOrphans(state, this.#host.isProcessGone, this.#host.wallMs());
    this.#leaseQueue.endWaits((owner) => this.#isGone(owner));
    const hasFreedGroups = state.table.groups.leave((owner) => this.#isGone(owner));
    if (state.version !== version || hasFreedGroups) this.#host.wake();
  }

  step(): void {
    const nowMs = this.#advance();
    this.#moves.step();
    (this.#dueMessages ?? this.#leaseQueue).step();
    this.#monitor.step(nowMs);
    this.#tasks.step();
    this.#setTimer(nowMs);
  }

  /** Fails the pending calls. The host must not use the instance afterwards. */
  close(error: 'UNAVAILABLE' | 'UNKNOWN_SUBSCRIPTION'): void {
    this.#tasks.close();
    this.#leaseQueue.close();
    this.#dueMessages?.close();
    this.#monitor.close();
    this.#moves.close();
    this.#preparedAcks.close();
    this.#host.deadlines.cancel(this.#timer);
    for (const call of this.#pending) {
      this.#pending.delete(call);
      call.done(error === 'UNAVAILABLE' && call.hasChanges ? 'INDEFINITE' : error);
    }
  }

  #serve({ method, request, reply }: Exclude<Call, { method: 'lease' | 'redrive' }>): void {
    const { state } = this;
    const host = this.#host;
    switch (method) {
      case 'open':
        return reply.commit(null);
      case 'settle':
        return reply.commit(settle(state, request, this.#advance()));
      case 'sync':
        this.#leaseQueue.endWaits(({ consumerId }) => consumerId === request.consumerId);
        return reply.commit({ lost: sync(state, request, this.#advance()) });
      case 'ackAll':
        return reply.commit(this.#preparedAcks.ackAll(request, this.#advance()));
      case 'prepareAcks':
        this.#advance();
        return reply.commit(this.#preparedAcks.prepare(request));
      case 'commitAcks':
        return reply.commit(this.#preparedAcks.commit(request, this.#advance()));
      case 'stats':
        return this.#run(stats(state, host, this.#deadLetters.refusal), reply);
      case 'audit':
        return this.#run(audit(state, host, this.#deadLetters.refusal), reply);
      case 'list':
        return this.#run(list(state, host, request), reply);
      case 'inspect':
        return this.#run(inspect(state, host, request), reply);
      case 'cancel':
        return this.#run(cancel(state, host, request), reply);
      case 'purge':
        return this.#run(purge(state, host), reply);
      case 'seek':
        return this.#run(seek(state, host, request), reply);
    }
  }

  #run<Response>(task: Task<Response>, reply: Reply<Response>): void {
    this.#tasks.add(respond(task, reply), () => reply.send('UNAVAILABLE'));
  }

  #isGone({ process }: LeaseOwner): boolean {
    return process !== null && this.#host.isProcessGone(process);
  }

  /** Brings the state up to the current time, and returns that. */
  #advance(): WallMs {
    const nowMs = this.#host.wallMs();
    followClockStep(this.state.table, this.#advancedToMs, nowMs);
    this.#advancedToMs = nowMs;
    if (this.#host.now() >= this.#graceEndsAt) expireLeases(this.state, nowMs);
    this.state.advance(nowMs);
    return nowMs;
  }

  #setTimer(nowMs: WallMs): void {
    const { timers, leaseDeadlines } = this.state.table;
    const now = this.#host.now();
    const leaseEndMs = leaseDeadlines.first?.status.untilMs ?? Infinity;
    const atMs = Math.min(
      Math.max(leaseEndMs, nowMs + this.#graceEndsAt - now),
      timers.first === undefined ? Infinity : wakeAtMs(timers.first),
      this.#monitor.wakeAtMs,
      this.#deadLetters.wakeAtMs(nowMs),
    );
    if (atMs === Infinity) this.#host.deadlines.cancel(this.#timer);
    else this.#host.deadlines.set(this.#timer, now + Math.min(atMs - nowMs, WALL_CHECK_MS));
  }
}

function* respond<Response>(task: Task<Response>, reply: Reply<Response>): Task {
  reply.commit(yield* task);
}
