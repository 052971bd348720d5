/**
 * Runs a state machine on one partition of an internal topic while this node leads it.
 *
 *     inactive ──onLeader──▶ loading ──loadSome──▶ active
 *        ▲                    │   ▲                 │  │
 *        │                    │   └─ failed write ──┘  │
 *        │                    │      or exception      │
 *        └──── onNotLeader ───┴────────────────────────┘
 *
 * A write that completed successfully survives any failover, and the state of an active instance is
 * that of its whole log. Deterministic: the clock and the log are injected. Shard thread.
 */
import { assert } from '../base/assert.js';
import { type Guard, guardWith } from '../base/guard.js';
import type { LeaderEpoch, MonotonicMs } from '../base/units.js';
import type { TransactionMarker } from '../partition/access.js';
import type { AppendDone, CoordinatorLog, TransactionalProducer } from './coordinator-log.js';
import { LOAD_RETRY_MS, RELOAD_MS_MAX, RELOAD_MS_MIN, type RuntimeTuning } from './limits.js';
import { Loader } from './loader.js';
import { ReplayCheck } from './replay-check.js';
import { Snapshotter } from './snapshotter.js';
import type { StateMachine, StateMachineContext } from './state-machine.js';
import { type Supervision, UNSUPERVISED } from './supervision.js';
import { type CoordinatorClock, Timers } from './timers.js';
import { Writer } from './writer.js';

/** After this long without an exception, the next one has the shortest backoff again. */
const RECOVERED_MS = 60_000;

export type RuntimeOptions<Change, Machine> = {
  readonly log: CoordinatorLog;
  readonly clock: CoordinatorClock;
  readonly tuning: RuntimeTuning;
  /** Creates an empty instance for each load. */
  readonly createMachine: (
    context: StateMachineContext<Change>,
    leaderEpoch: LeaderEpoch,
  ) => Machine;
};

type Phase<Change> =
  | { readonly name: 'replaying'; readonly loader: Loader<Change> }
  | { readonly name: 'finishing' | 'active' | 'closed' }
  | { readonly name: 'discarded'; readonly reloadAtMs: MonotonicMs };

/** A state machine and everything that is discarded with it. */
type Instance<Change, Machine> = {
  readonly leaderEpoch: LeaderEpoch;
  readonly machine: Machine;
  readonly guard: Guard;
  readonly timers: Timers;
  readonly writer: Writer<Change>;
  readonly snapshotter: Snapshotter<Change>;
  readonly replayCheck: ReplayCheck<Change>;
  /** For each request without a response, the function that reports an unknown outcome. */
  readonly openRequests: Set<() => void>;
  phase: Phase<Change>;
  isMachineClosed: boolean;
};

export class CoordinatorRuntime<Change, Machine extends StateMachine<Change>> {
  /** Set by the host. */
  supervision: Supervision = UNSUPERVISED;
  readonly #options: RuntimeOptions<Change, Machine>;
  #instance: Instance<Change, Machine> | null = null;
  /** Coordinator time continues from one instance to the next. */
  #stoppedAt = 0;
  #lastFailure = { atMs: -Infinity, backoffMs: 0 };

  constructor(options: RuntimeOptions<Change, Machine>) {
    this.#options = options;
  }

  get state(): 'inactive' | 'loading' | 'active' {
    if (this.#instance === null) return 'inactive';
    return this.#instance.phase.name === 'active' ? 'active' : 'loading';
  }

  /** Null while inactive. Requests may be served from it only while the state is `active`. */
  get machine(): Machine | null {
    return this.#instance?.machine ?? null;
  }

  /** The state machine, or null unless it is loaded and serving. */
  get active(): Machine | null {
    return this.#instance?.phase.name === 'active' ? this.#instance.machine : null;
  }

  /** Loading has read all that it can, and the rest of the log is not committed or readable yet. */
  get isAwaitingLog(): boolean {
    const phase = this.#instance?.phase;
    return phase?.name === 'replaying' && phase.loader.isWaiting;
  }

  /**
   * Starts loading. The epoch may be the same as before, when a leader resumes after a pause, and
   * its last writes may then be uncommitted.
   */
  onLeader(leaderEpoch: LeaderEpoch): void {
    if (this.#instance?.leaderEpoch !== leaderEpoch) this.#startLoading(leaderEpoch);
  }

  /** Discards the state machine and fails its pending writes with NOT_LEADER. */
  onNotLeader(): void {
    const instance = this.#instance;
    if (instance === null) return;
    this.#instance = null;
    this.#stoppedAt = instance.timers.now;
    instance.phase = { name: 'closed' };
    this.#closeMachine(instance);
    instance.timers.stop();
    instance.writer.close('NOT_LEADER');
  }

  /**
   * Runs one bounded load step. Returns false if another should follow at once. Throws if the log
   * cannot be loaded; the next call then starts over with an empty state machine.
   */
  loadSome(): boolean {
    const instance = this.#instance;
    if (instance === null) return true;
    try {
      return this.#loadStep(instance);
    } catch (error) {
      this.#startLoading(instance.leaderEpoch);
      throw error;
    }
  }

  /** Runs periodic work. Must be called more often than once a second. */
  tick(nowMs: MonotonicMs): void {
    const instance = this.#instance;
    if (instance === null) return;
    if (instance.phase.name === 'discarded') {
      const { reloadAtMs } = instance.phase;
      this.#closeMachine(instance);
      if (nowMs >= reloadAtMs) this.#startLoading(instance.leaderEpoch);
      return;
    }
    try {
      // Each of these steps can write, and a failed write can end the active phase.
      instance.timers.expire(nowMs);
      if (this.active !== null) instance.snapshotter.step(instance.timers.now);
      if (this.active !== null) instance.replayCheck.step(nowMs, this.supervision.verifyIntervalMs);
      if (this.active !== null) instance.machine.tick?.();
    } catch (error) {
      this.#fail(instance, error);
    }
  }

  /** Runs a step that an event outside the state machine causes, unless this node does not lead. */
  run(step: (machine: Machine) => void): void {
    const instance = this.#instance;
    if (instance !== null) instance.guard(step)(instance.machine);
  }

  /**
   * Runs a request. If the state machine throws before the response, in this or any other step,
   * the response is `unknown`, which must not say that the request had no effect.
   */
  serve<Response, Result>(
    respond: (response: Response) => void,
    unknown: NoInfer<Response>,
    request: (respond: (response: Response) => void) => Result,
  ): Result | undefined {
    const instance = this.#instance;
    if (instance?.phase.name !== 'active') return request(respond);
    const abandon = (): void => respondOnce(unknown);
    const respondOnce = (response: Response): void => {
      if (instance.openRequests.delete(abandon)) respond(response);
    };
    instance.openRequests.add(abandon);
    try {
      return request(respondOnce);
    } catch (error) {
      this.#fail(instance, error);
      return undefined;
    }
  }

  /** Writes changes that take effect with the producer's commit marker. */
  writeTransactional(
    producer: TransactionalProducer,
    changes: readonly Change[],
    done: AppendDone,
  ): void {
    if (this.#instance?.phase.name !== 'active') return done('NOT_LEADER', -1);
    this.#instance.writer.writeTransactional(producer, changes, done);
  }

  /** Ends a transaction. While loading it fails with NOT_LEADER, so that the sender retries. */
  writeMarker(marker: TransactionMarker, done: AppendDone): void {
    const instance = this.#instance;
    if (instance?.phase.name !== 'active') return done('NOT_LEADER', -1);
    instance.guard(() => instance.writer.writeMarker(marker, done))();
  }

  #startLoading(leaderEpoch: LeaderEpoch): void {
    this.onNotLeader();
    const { log, clock, tuning, createMachine } = this.#options;
    const guard = guardWith((error) => this.#fail(instance, error));
    const after: CoordinatorClock['after'] = (ms, run) => clock.after(ms, guard(run));
    const timers = new Timers({ monotonicMs: () => clock.monotonicMs(), after }, this.#stoppedAt);
    const context: StateMachineContext<Change> = {
      deadlines: timers.deadlines,
      now: () => {
        timers.advance();
        return timers.now;
      },
      write: (changes, done) => {
        const { name } = instance.phase;
        assert(name !== 'replaying' && name !== 'finishing', 'a state machine wrote while loading');
        if (name === 'closed') done?.('NOT_LEADER', -1);
        else instance.writer.write(changes, done);
      },
      confirm: (done) => this.#confirm(instance, done),
      guard,
      fail: (...failure) => this.#fail(instance, ...failure),
    };
    const machine = createMachine(context, leaderEpoch);
    const onDiverged = (): void => this.#discard(instance, LOAD_RETRY_MS);
    const writer = new Writer<Change>(log, machine, tuning, { guard, onDiverged });
    const instance: Instance<Change, Machine> = {
      leaderEpoch,
      machine,
      guard,
      timers,
      writer,
      snapshotter: new Snapshotter(log, machine, writer, tuning),
      replayCheck: new ReplayCheck(log, machine, writer, (it) => createMachine(it, leaderEpoch)),
      openRequests: new Set(),
      phase: { name: 'replaying', loader: new Loader(log, machine) },
      isMachineClosed: false,
    };
    this.#instance = instance;
  }

  #loadStep(instance: Instance<Change, Machine>): boolean {
    const { machine } = instance;
    if (instance.phase.name === 'replaying') {
      const { loader } = instance.phase;
      if (loader.isBehindLogStart) {
        this.#startLoading(instance.leaderEpoch);
        return false;
      }
      // Nothing is appended during a load, and whatever the log holds can still commit.
      const { log, tuning } = this.#options;
      if (!loader.step(log.logEndOffset, tuning.loadStepBytes)) return loader.isWaiting;
      instance.writer.logBytes = loader.bytesRead;
      instance.phase = { name: 'finishing' };
    }
    if (instance.phase.name !== 'finishing') return true;
    if (machine.finishLoading?.() === false) return false;
    instance.phase = { name: 'active' };
    instance.timers.start();
    if ((machine.conflictCount ?? 0) > 0) {
      this.supervision.onRepaired(machine.conflictCount as number);
      // Later records build on the repaired state, and the conflicting ones can be trimmed.
      instance.snapshotter.startNow();
    }
    machine.activate?.();
    return true;
  }

  #confirm(instance: Instance<Change, Machine>, done: (isConfirmed: boolean) => void): void {
    instance.writer.barrier((error) => {
      if (error !== null) return done(false);
      const confirmed = (isLeader: boolean): void =>
        done(isLeader && instance.phase.name === 'active');
      this.#options.log.confirmLeadership(instance.guard(confirmed));
    });
  }

  /** The exception may have left the state half changed, so none of it is used again. */
  #fail(instance: Instance<Change, Machine>, error: unknown, subscription?: object): void {
    this.supervision.onError(error, subscription);
    if (instance.phase.name !== 'closed' && instance.phase.name !== 'discarded') {
      const atMs = this.#options.clock.monotonicMs();
      const last = this.#lastFailure;
      const isRepeat = atMs - last.atMs < RECOVERED_MS;
      const backoffMs = isRepeat ? Math.min(2 * last.backoffMs, RELOAD_MS_MAX) : RELOAD_MS_MIN;
      this.#lastFailure = { atMs, backoffMs };
      this.#discard(instance, backoffMs);
    }
    for (const abandon of instance.openRequests) instance.guard(abandon)();
    instance.writer.close('TIMED_OUT');
  }

  /** The state machine may be in mid-call, so a later tick closes it. */
  #discard(instance: Instance<Change, Machine>, backoffMs: number): void {
    instance.phase = {
      name: 'discarded',
      reloadAtMs: this.#options.clock.monotonicMs() + backoffMs,
    };
    instance.timers.stop();
  }

  #closeMachine(instance: Instance<Change, Machine>): void {
    if (instance.isMachineClosed) return;
    instance.isMachineClosed = true;
    instance.guard(() => instance.machine.close?.())();
  }
}
