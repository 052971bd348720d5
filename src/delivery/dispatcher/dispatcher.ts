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
          wallMs: () => clock.wallMs(),
          stateBytesMax: tuning?.stateBytesMax ?? STATE_BYTES_MAX,
        }),
    });
  }

  /** `done` may run synchronously. */
  readonly call: CallDispatcher = (method, target, request, done) => {
    const found = this.#active?.find(target) ?? 'UNAVAILABLE';
    if (typeof found !== 'string') return found.call(method, request, done);
    done(found);
    return NOT_CANCELLABLE;
  };

  /** Must be called for each new image. */
  metadataChanged(): void {
    this.#active?.metadataChanged();
  }

  /** Like {@link metadataChanged}, for one subscription partition. */
  targetChanged(target: SubscriptionPartition): void {
    this.#active?.targetChanged(target);
  }

  get #active(): DispatcherMachine | null {
    return this.runtime.state === 'active' ? this.runtime.machine : null;
  }
}
