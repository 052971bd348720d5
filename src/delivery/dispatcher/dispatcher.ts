/** The coordinator of one partition of the state topic, across changes of its leadership. */
import type { CoordinatorLog } from '../../coordinator/coordinator-log.js';
import { DEFAULT_RUNTIME_TUNING, type RuntimeTuning } from '../../coordinator/limits.js';
import { CoordinatorRuntime } from '../../coordinator/runtime.js';
import type { CoordinatorClock } from '../../coordinator/timers.js';
import type { CallDispatcher, SubscriptionPartition } from '../dispatcher-calls.js';
import { DispatcherMachine } from './dispatcher-machine.js';
import { STATE_BYTES_MAX } from './limits.js';
import type { DispatcherPorts } from './ports.js';
import { Reporter } from './reporter.js';
import { NOT_CANCELLABLE } from './subscription-dispatcher.js';
import { Suspensions } from './suspensions.js';

export type DispatcherOptions = {
  readonly log: CoordinatorLog;
  readonly clock: CoordinatorClock;
  readonly ports: DispatcherPorts;
  readonly tuning?: Partial<RuntimeTuning & { readonly stateBytesMax: number }>;
};

export class Dispatcher {
  readonly runtime: CoordinatorRuntime<Buffer, DispatcherMachine>;
  /** Outlives a state machine, because a reload keeps the leader epoch. */
  #reportSequence = 0;
  readonly #suspensions = new Suspensions();

  constructor({ log, clock, ports, tuning }: DispatcherOptions) {
    this.runtime = new CoordinatorRuntime({
      log,
      clock,
      tuning: { ...DEFAULT_RUNTIME_TUNING, ...tuning },
      createMachine: (context, leaderEpoch) =>
        new DispatcherMachine({
          context,
          ports,
          leaderEpoch,
          reporter: new Reporter(leaderEpoch, () => ++this.#reportSequence),
          suspensions: this.#suspensions,
          monotonicMs: () => clock.monotonicMs(),
          wallMs: () => clock.wallMs(),
          stateBytesMax: tuning?.stateBytesMax ?? STATE_BYTES_MAX,
        }),
    });
  }

  /** `done` may run synchronously. */
  readonly call: CallDispatcher = (method, target, request, done) => {
    const machine = this.runtime.active;
    if (machine === null) {
      done('UNAVAILABLE');
      return NOT_CANCELLABLE;
    }
    const cancel = this.runtime.serve(done, 'INDEFINITE', (respond) =>
      machine.call(method, target, request, respond),
    );
    return cancel ?? NOT_CANCELLABLE;
  };

  /** Must be called for each new image. */
  metadataChanged(): void {
    if (this.runtime.active !== null) this.runtime.run((machine) => machine.metadataChanged());
  }

  /** Like {@link metadataChanged}, for one subscription partition. */
  targetChanged(target: SubscriptionPartition): void {
    if (this.runtime.active !== null) this.runtime.run((machine) => machine.targetChanged(target));
  }

  suspended(): { what: string; reason: string }[] {
    return this.#suspensions.all.map(({ name, reason }) => ({ what: name, reason }));
  }
}
