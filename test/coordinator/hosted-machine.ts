/** A state machine on the real runtime, with a clock and a log that the test controls. */
import { DEFAULT_RUNTIME_TUNING } from '#src/coordinator/limits.js';
import { CoordinatorRuntime } from '#src/coordinator/runtime.js';
import type { StateMachine, StateMachineContext } from '#src/coordinator/state-machine.js';
import type { CoordinatorClock } from '#src/coordinator/timers.js';
import { FakePartition } from './fake-partition.js';

const TUNING = {
  ...DEFAULT_RUNTIME_TUNING,
  appendRecordsMax: 3,
  snapshotRecordsMin: 8,
  snapshotLiveRatio: 0,
};

type Create<Change, Machine> = (
  context: StateMachineContext<Change>,
  clock: CoordinatorClock,
) => Machine;

export class HostedMachine<Change, Machine extends StateMachine<Change>> {
  readonly partition = new FakePartition();
  nowMs = 1_000_000;
  readonly #create: Create<Change, Machine>;
  #runtime: CoordinatorRuntime<Change, Machine>;

  constructor(create: Create<Change, Machine>) {
    this.#create = create;
    this.#runtime = this.#elect();
  }

  get machine(): Machine {
    return this.#runtime.machine as Machine;
  }

  /** In steps of a second. */
  advance(seconds: number): void {
    for (let i = 0; i < seconds; i++) {
      this.nowMs += 1_000;
      this.#runtime.tick(this.nowMs);
    }
  }

  resumeWithoutTail(): void {
    this.partition.resumeWithoutTail(this.#runtime);
  }

  failOver(keepsUncommitted = false): void {
    this.partition.crash(keepsUncommitted);
    this.#runtime.onNotLeader();
    this.#runtime = this.#elect();
  }

  #elect(): CoordinatorRuntime<Change, Machine> {
    const now = () => this.nowMs;
    const clock = { monotonicMs: now, wallMs: now, after: () => () => {} };
    const runtime = new CoordinatorRuntime<Change, Machine>({
      log: this.partition.elect(),
      clock,
      tuning: TUNING,
      createMachine: (context) => this.#create(context, clock),
    });
    runtime.onLeader(0);
    while (!runtime.loadSome());
    return runtime;
  }
}
