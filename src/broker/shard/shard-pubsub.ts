/** Starts a shard's publish-subscribe topics, and hosts its retained messages. Shard thread. */
import { RETAINED_TOPIC } from '../../base/partition-key.js';
import type { CoordinatorLog } from '../../coordinator/coordinator-log.js';
import { CoordinatorHost, type HostOptions } from '../../coordinator/host.js';
import { DEFAULT_RUNTIME_TUNING } from '../../coordinator/limits.js';
import { CoordinatorRuntime } from '../../coordinator/runtime.js';
import { DEFAULT_RETAINED_LIMITS } from '../../delivery/retained/limits.js';
import { RETAINED_METHOD, type RetainedChange } from '../../delivery/retained/retained-calls.js';
import { RetainedStateMachine } from '../../delivery/retained/retained-state-machine.js';
import type { Logger } from '../../observability/logger.js';
import type { ShardBackend } from '../../service/backend.js';
import { startPubsub } from '../../service/pubsub/thread-pubsub.js';

type Options = {
  readonly hosting: HostOptions;
  readonly logger: Logger;
  readonly backend: ShardBackend;
};

type Coordinator = { readonly runtime: CoordinatorRuntime<RetainedChange, RetainedStateMachine> };

export class ShardPubsub extends CoordinatorHost<Coordinator> {
  constructor({ hosting, logger, backend }: Options) {
    const { clock } = backend;
    const create = (log: CoordinatorLog): Coordinator => ({
      runtime: new CoordinatorRuntime<RetainedChange, RetainedStateMachine>({
        log,
        clock,
        tuning: DEFAULT_RUNTIME_TUNING,
        createMachine: (context) =>
          new RetainedStateMachine(context, clock, DEFAULT_RETAINED_LIMITS, log),
      }),
    });
    super({ name: 'retained-message coordinator', topic: RETAINED_TOPIC, create }, hosting);
    startPubsub(backend, logger);
    backend.rpc.register(RETAINED_METHOD, {
      serve: (key, calls, respond): undefined => {
        this.serve(key, respond, null, (machine, done) => machine.serve(calls, done));
      },
    });
  }
}
