/**
 * The delta state machine of one state partition. Its subscriptions change their state in memory,
 * and the changes of one loop iteration are written as one record. Responses wait for its commit.
 */
import type { Deadline } from '../../base/deadlines.js';
import { type Guard, guardWith } from '../../base/guard.js';
import type { LeaderEpoch, MonotonicMs, Offset, WallMs } from '../../base/units.js';
import type { CoordinatorRecord } from '../../coordinator/coordinator-log.js';
import type { DeltaStateMachine, StateMachineContext } from '../../coordinator/state-machine.js';
import type {
  CallDispatcher,
  DispatcherError,
  SubscriptionPartition,
} from '../dispatcher-calls.js';
import type { Mover } from '../moves/mover-port.js';
import type { Subscription } from '../subscription.js';
import { type CommittedNotes, TraceNotes } from '../trace/trace-notes.js';
import { describeState } from './describe-state.js';
import { guardedCall, guardHost } from './guarded-host.js';
import { RECORD_BYTES_TARGET, WRITE_DELAY_MS_MAX } from './limits.js';
import { formatTarget, LoadedStates } from './loaded-states.js';
import type { DispatcherPorts } from './ports.js';
import type { Reporter, ReportUpdate } from './reporter.js';
import {
  decodeRecord,
  ENCODED_RUN_BYTES,
  encodeEntry,
  encodeValue,
  STATE_KEY,
} from './state-records.js';
import { NOT_CANCELLABLE, SubscriptionDispatcher } from './subscription-dispatcher.js';
import type { SubscriptionHost } from './subscription-host.js';
import { initialState, type StoredState, SubscriptionState } from './subscription-state.js';
import type { Suspensions } from './suspensions.js';

export type MachineOptions = {
  readonly context: StateMachineContext<Buffer>;
  readonly ports: DispatcherPorts;
  readonly leaderEpoch: LeaderEpoch;
  readonly reporter: Reporter;
  readonly suspensions: Suspensions;
  readonly monotonicMs: () => MonotonicMs;
  readonly wallMs: () => WallMs;
  readonly stateBytesMax: number;
};

type Served = {
  readonly target: SubscriptionPartition;
  readonly dispatcher: SubscriptionDispatcher;
  /** Blames an exception on this subscription. */
  readonly guard: Guard;
  /** Its share of `liveBytes`. */
  bytes: number;
};

export class DispatcherMachine implements DeltaStateMachine<Buffer> {
  readonly kind = 'delta';
  liveBytes = 0;
  conflictCount = 0;

  readonly #options: MachineOptions;
  readonly #mover: Mover;
  readonly #served = new Map<string, Served>();
  #loaded = new LoadedStates();
  /**
   * The newest image that the state reflects. With an older one nothing is served: it could revive
   * a deleted subscription, or drop messages by a limit that has been lifted.
   */
  #metadataOffset: Offset = -1;
  /** Those that need a step, or whose write is delayed. */
  readonly #awake = new Set<Served>();
  /** Set while a write is delayed. */
  readonly #delayedWrite: Deadline;
  readonly #deleted: SubscriptionPartition[] = [];
  readonly #afterCommit: (() => void)[] = [];
  #isScheduled = false;
  #isClosed = false;
  #hasThrown = false;

  constructor(options: MachineOptions) {
    this.#options = options;
    this.#mover = options.ports.createMover();
    this.#delayedWrite = options.context.deadlines.create(() => this.#write(this.#awake));
  }

  get liveRecords(): number {
    return this.liveBytes / ENCODED_RUN_BYTES;
  }

  get hasUnwrittenChanges(): boolean {
    return this.#awake.size > 0 || this.#deleted.length > 0;
  }

  readonly call: CallDispatcher = (method, target, request, done) => {
    const found = this.#find(target);
    if (typeof found !== 'string') return guardedCall(found, method, request, done);
    done(found);
    return NOT_CANCELLABLE;
  };

  metadataChanged(): void {
    for (const { target } of this.#served.values()) this.#reconcile(target);
    for (const target of this.#loaded.targets()) this.#reconcile(target);
    for (const target of this.#options.ports.targets()) this.#find(target);
  }

  targetChanged(target: SubscriptionPartition): void {
    this.#reconcile(target);
  }

  finishLoading(): boolean {
    this.conflictCount = this.#loaded.resolveOverlaps();
    return true;
  }

  tick(): void {
    const { suspensions, monotonicMs } = this.#options;
    for (const target of suspensions.expire(monotonicMs())) this.#reconcile(target);
  }

  activate(): void {
    this.metadataChanged();
  }

  close(): void {
    this.#isClosed = true;
    this.#options.context.deadlines.cancel(this.#delayedWrite);
    const served = [...this.#served.values()];
    this.#served.clear();
    this.#awake.clear();
    for (const { dispatcher, guard } of served) guard(() => dispatcher.close('UNAVAILABLE'))();
  }

  replay(key: Uint8Array | null, value: Uint8Array | null): void {
    const { metadataOffset, entries } = decodeRecord(key, value);
    this.#metadataOffset = metadataOffset;
    for (const entry of entries) this.#loaded.apply(entry);
  }

  encode(value: Buffer): CoordinatorRecord {
    return { key: STATE_KEY, value };
  }

  /** A change is applied before it is encoded. */
  apply(): null {
    return null;
  }

  /** Includes the changes that are not written yet. Their record then repeats them. */
  snapshot(): Buffer {
    const entries = Array.from(this.#states(), ([target, state]) =>
      encodeEntry({ target, delta: { ...state, removed: [] } }),
    );
    return Buffer.concat([STATE_KEY, encodeValue(this.#metadataOffset, entries)]);
  }

  describeState(): Map<string, string> {
    const description = new Map<string, string>();
    for (const [target, state] of this.#states()) {
      description.set(formatTarget(target), describeState(state));
    }
    return description;
  }

  restore(snapshot: Buffer): void {
    this.#loaded = new LoadedStates();
    this.replay(snapshot.subarray(0, STATE_KEY.length), snapshot.subarray(STATE_KEY.length));
  }

  *#states(): Generator<[SubscriptionPartition, StoredState]> {
    for (const target of this.#loaded.targets()) {
      yield [target, this.#loaded.get(target) as StoredState];
    }
    for (const { target, dispatcher } of this.#served.values()) {
      yield [target, dispatcher.state.snapshot()];
    }
  }

  #find(target: SubscriptionPartition): Served | DispatcherError {
    return this.#served.get(formatTarget(target)) ?? this.#reconcile(target);
  }

  /** Opens, updates or deletes a subscription partition as the image says. */
  #reconcile(target: SubscriptionPartition): Served | DispatcherError {
    const { ports, suspensions } = this.#options;
    if (this.#isClosed || ports.metadataOffset() < this.#metadataOffset) return 'UNAVAILABLE';
    this.#metadataOffset = ports.metadataOffset();
    const subscription = ports.subscription(target);
    if (subscription === 'unknown') return 'UNAVAILABLE';
    if (subscription === 'deleted') {
      this.#delete(target);
      return 'UNKNOWN_SUBSCRIPTION';
    }
    // It is missing from the reports too, which keeps its messages from being trimmed.
    if (suspensions.has(target)) return 'UNAVAILABLE';
    try {
      const served = this.#served.get(formatTarget(target)) ?? this.#open(target, subscription);
      const { state } = served.dispatcher;
      state.trace = ports.isTraced(target.topicId) ? (state.trace ?? new TraceNotes()) : null;
      served.dispatcher.metadataChanged(subscription);
      return served;
    } catch (error) {
      this.#fail(target, subscription, error);
      return 'UNAVAILABLE';
    }
  }

  /** Only the first exception has a known cause. Later ones may follow from it. */
  #fail(target: SubscriptionPartition, subscription: Subscription, error: unknown): void {
    const { context, ports, suspensions, monotonicMs } = this.#options;
    const topic = ports.topicName(target.topicId);
    const name = `subscription ${subscription.name} of ${topic}-${target.partition}`;
    const failure = { target, name, reason: String(error) };
    const isFirst = !this.#hasThrown && !this.#isClosed;
    this.#hasThrown = true;
    const isSuspended = isFirst && suspensions.recordFailure(failure, monotonicMs());
    context.fail(error, isSuspended ? { suspended: name } : undefined);
  }

  #open(target: SubscriptionPartition, subscription: Subscription): Served {
    const { context, ports, wallMs, stateBytesMax } = this.#options;
    const loaded = this.#loaded.get(target);
    this.#loaded.delete(target);
    const stored = loaded ?? initialState(subscription.startOffsets[target.partition] ?? 0);
    const state = new SubscriptionState(subscription, stored, stateBytesMax);
    if (loaded === null) state.version += 1;
    const guard = guardWith((error) => this.#fail(target, subscription, error));
    const key = { topicId: target.topicId, partition: target.partition };
    const wake = (): void => {
      this.#awake.add(served);
      this.#schedule();
    };
    const host: SubscriptionHost = {
      key,
      source: ports.source(key),
      mover: this.#mover,
      deadlines: context.deadlines,
      now: context.now,
      wallMs,
      isProcessGone: (process) => ports.isProcessGone(process),
      isCommitAborted: (token, done) => ports.isCommitAborted(token, done),
      wake,
      afterCommit: (then) => this.#afterCommit.push(then),
      writeNow: () => this.#write(this.#awake),
    };
    const dispatcher = new SubscriptionDispatcher(state, guardHost(host, guard));
    const served: Served = { target, dispatcher, guard, bytes: 0 };
    this.#served.set(formatTarget(target), served);
    wake();
    return served;
  }

  #delete(target: SubscriptionPartition): void {
    this.#options.suspensions.delete(target);
    const served = this.#served.get(formatTarget(target));
    if (served === undefined && this.#loaded.get(target) === null) return;
    this.#loaded.delete(target);
    this.#deleted.push(target);
    this.#schedule();
    if (served === undefined) return;
    this.#served.delete(formatTarget(target));
    this.#awake.delete(served);
    this.liveBytes -= served.bytes;
    served.dispatcher.close('UNKNOWN_SUBSCRIPTION');
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#options.ports.defer(this.#options.context.guard(() => this.#step()));
  }

  #step(): void {
    this.#isScheduled = false;
    if (this.#isClosed) return;
    const stepped = [...this.#awake];
    this.#awake.clear();
    for (const { dispatcher, guard } of stepped) guard(() => dispatcher.step())();
    // A response that was sent during a step may have led to calls for other subscriptions.
    const changed = new Set([...stepped, ...this.#awake]);
    if (!this.#maybeDelayWrite(changed)) this.#write(changed);
  }

  /**
   * Consumers settle and lease together, but the lease needs a take first. Waiting for that makes
   * one commit of two.
   */
  #maybeDelayWrite(changed: ReadonlySet<Served>): boolean {
    if (this.#afterCommit.length === 0 || this.#deleted.length > 0) return false;
    for (const { dispatcher } of changed) if (!dispatcher.isAboutToLease) return false;
    for (const served of changed) this.#awake.add(served);
    const { deadlines, now } = this.#options.context;
    const timer = this.#delayedWrite;
    if (timer.at === Infinity) deadlines.set(timer, now() + WRITE_DELAY_MS_MAX);
    return true;
  }

  #write(changed: Iterable<Served>): void {
    const { context, ports, reporter } = this.#options;
    context.deadlines.cancel(this.#delayedWrite);
    const deleted = this.#deleted.splice(0);
    const entries = deleted.map((target) => encodeEntry({ target, delta: null }));
    const updates = deleted.map((target): ReportUpdate => [target, null]);
    const traced: CommittedNotes[] = [];
    const takeChanges = (served: Served): void => {
      const { target, dispatcher } = served;
      const delta = dispatcher.state.takeDelta();
      if (delta !== null) entries.push(encodeEntry({ target, delta }));
      updates.push([target, dispatcher.report]);
      this.#takeNotes(served, traced);
      const bytes = (1 + dispatcher.state.table.runCount) * ENCODED_RUN_BYTES;
      this.liveBytes += bytes - served.bytes;
      served.bytes = bytes;
    };
    for (const served of changed) served.guard(takeChanges)(served);
    const callbacks = this.#afterCommit.splice(0);
    for (const group of groupIntoRecords(entries)) {
      context.write([encodeValue(this.#metadataOffset, group)], null);
    }
    // An empty write completes with the last one before it.
    context.write([], (error) => {
      if (error !== null) return this.close();
      for (const report of reporter.update(updates)) ports.report(report);
      for (const committed of traced) ports.trace(committed);
      if (entries.length > 0) for (const then of callbacks) then();
      else if (callbacks.length > 0) this.#confirm(callbacks);
    });
  }

  #takeNotes({ target, dispatcher: { state } }: Served, into: CommittedNotes[]): void {
    const notes = state.trace?.take();
    if (notes === undefined || notes.length === 0) return;
    const { leaderEpoch, wallMs } = this.#options;
    const subscription = state.subscription.name;
    into.push({ ...target, subscription, leaderEpoch, timestamp: wallMs(), notes });
  }

  /** Without a write, a deposed leader could respond from outdated state. */
  #confirm(callbacks: readonly (() => void)[]): void {
    const { context } = this.#options;
    context.confirm((isConfirmed) => {
      // A write settles the question: it commits, or it fails and the state is loaded again.
      const changes = isConfirmed ? [] : [encodeValue(this.#metadataOffset, [])];
      context.write(changes, (error) => {
        if (error !== null) return this.close();
        for (const then of callbacks) then();
      });
    });
  }
}

function* groupIntoRecords(entries: readonly Buffer[]): Iterable<Buffer[]> {
  let start = 0;
  let bytes = 0;
  for (const [index, entry] of entries.entries()) {
    bytes += entry.length;
    if (bytes < RECORD_BYTES_TARGET && index < entries.length - 1) continue;
    yield entries.slice(start, index + 1);
    start = index + 1;
    bytes = 0;
  }
}
