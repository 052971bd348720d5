/**
 * Runs a state machine on one partition of an internal topic while this node leads it.
 *
 *     inactive ──onLeader──▶ loading ──loadSome──▶ active
 *        ▲                    │   ▲                 │  │
 *        │                    │   └─ failed write ──┘  │
 *        └──── onNotLeader ───┴────────────────────────┘
 *
 * A write that completed successfully survives any failover, and an active instance has seen all
 * such writes. Deterministic: the clock and the log are injected. Shard thread.
 */
import { assert } from '../base/assert.js';
import type { LeaderEpoch, MonotonicMs } from '../base/units.js';
import type { TransactionMarker } from '../partition/access.js';
import type { AppendDone, CoordinatorLog, TransactionalProducer } from './coordinator-log.js';
import { LOAD_RETRY_MS, type RuntimeTuning } from './limits.js';
import { Loader } from './loader.js';
import { Snapshotter } from './snapshotter.js';
import type { StateMachine, StateMachineContext } from './state-machine.js';
import { type CoordinatorClock, Timers } from './timers.js';
import { Writer } from './writer.js';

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
  | { readonly name: 'diverged'; readonly reloadAtMs: MonotonicMs };

/** A state machine and everything that is discarded with it. */
type Instance<Change, Machine> = {
  readonly leaderEpoch: LeaderEpoch;
  readonly machine: Machine;
  readonly timers: Timers;
  readonly writer: Writer<Change>;
  readonly snapshotter: Snapshotter<Change>;
  phase: Phase<Change>;
};

export class CoordinatorRuntime<Change, Machine extends StateMachine<Change>> {
  readonly #options: RuntimeOptions<Change, Machine>;
  #instance: Instance<Change, Machine> | null = null;
  /** Coordinator time continues from one instance to the next. */
  #stoppedAt = 0;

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

  /**
   * Starts loading. The first entry of this epoch must be committed, so that the high watermark
   * covers every acknowledged record.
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
    instance.machine.close?.();
    instance.timers.stop();
    instance.writer.close('NOT_LEADER');
  }

  /**
   * Runs one bounded load step. Returns false if another should follow. Throws a LograftError if
   * the log is unreadable or corrupt; the next call then starts over with an empty state machine.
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
    if (instance.phase.name === 'diverged') {
      // A write that timed out may still commit, so the reload waits for the whole log.
      const { highWatermark, logEndOffset } = this.#options.log;
      if (nowMs < instance.phase.reloadAtMs || highWatermark < logEndOffset) return;
      this.#startLoading(instance.leaderEpoch);
      return;
    }
    // Each of these steps can write, and a failed write can end the active phase.
    instance.timers.expire(nowMs);
    if (instance.phase.name === 'active') instance.snapshotter.step(instance.timers.now);
    if (instance.phase.name === 'active') instance.machine.tick?.();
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
    if (this.#instance?.phase.name !== 'active') return done('NOT_LEADER', -1);
    this.#instance.writer.writeMarker(marker, done);
  }

  #startLoading(leaderEpoch: LeaderEpoch): void {
    this.onNotLeader();
    const { log, clock, tuning, createMachine } = this.#options;
    const timers = new Timers(clock, this.#stoppedAt);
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
    };
    const machine = createMachine(context, leaderEpoch);
    // The state machine may be in mid-call when it diverges, so a later tick closes it.
    const writer = new Writer<Change>(log, machine, tuning, () => {
      instance.phase = { name: 'diverged', reloadAtMs: clock.monotonicMs() + LOAD_RETRY_MS };
      timers.stop();
    });
    const instance: Instance<Change, Machine> = {
      leaderEpoch,
      machine,
      timers,
      writer,
      snapshotter: new Snapshotter(log, machine, writer, tuning),
      phase: { name: 'replaying', loader: new Loader(log, machine) },
    };
    this.#instance = instance;
  }

  #loadStep(instance: Instance<Change, Machine>): boolean {
    if (instance.phase.name === 'replaying') {
      const { loader } = instance.phase;
      if (loader.isBehindLogStart) {
        this.#startLoading(instance.leaderEpoch);
        return false;
      }
      if (!loader.step(this.#options.tuning.loadStepBytes)) return false;
      instance.writer.logBytes = loader.bytesRead;
      instance.phase = { name: 'finishing' };
    }
    if (instance.phase.name !== 'finishing') return true;
    if (instance.machine.finishLoading?.() === false) return false;
    instance.phase = { name: 'active' };
    instance.timers.start();
    instance.machine.activate?.();
    return true;
  }

  #confirm(instance: Instance<Change, Machine>, done: (isConfirmed: boolean) => void): void {
    instance.writer.barrier((error) => {
      if (error !== null) return done(false);
      this.#options.log.confirmLeadership((isLeader) => {
        done(isLeader && this.#instance === instance);
      });
    });
  }
}
