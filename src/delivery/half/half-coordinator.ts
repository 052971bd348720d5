/** Runs the half-message state machine on one partition. Shard thread. */
import type { CoordinatorLog } from '../../coordinator/coordinator-log.js';
import { DEFAULT_RUNTIME_TUNING } from '../../coordinator/limits.js';
import { CoordinatorRuntime } from '../../coordinator/runtime.js';
import type { HalfEnvironment } from './half-environment.js';
import type { HalfChange } from './half-records.js';
import { HalfStateMachine } from './half-state-machine.js';

export class HalfCoordinator {
  readonly runtime: CoordinatorRuntime<HalfChange, HalfStateMachine>;

  constructor(log: CoordinatorLog, environment: HalfEnvironment, tuning = DEFAULT_RUNTIME_TUNING) {
    // Snapshots hold no bodies, so the state machine decides when the log can be trimmed.
    const proposeLogStart = (offset: number): void => this.runtime.active?.bodies.trimAt(offset);
    this.runtime = new CoordinatorRuntime({
      log: Object.assign(Object.create(log) as CoordinatorLog, { proposeLogStart }),
      clock: environment.clock,
      tuning,
      createMachine: (context) => new HalfStateMachine(log, context, environment),
    });
  }
}
