/** Starts a shard's publish-subscribe topics, and hosts its retained messages. Shard thread. */
import { RETAINED_TOPIC } from '../../base/partition-key.js';
import type { CoordinatorLog } from '../../coordinator/coordinator-log.js';
import { CoordinatorHost } from '../../coordinator/host.js';
import { DEFAULT_RUNTIME_TUNING } from '../../coordinator/limits.js';
import { CoordinatorRuntime } from '../../coordinator/runtime.js';
import { DEFAULT_RETAINED_LIMITS } from '../../delivery/retained/limits.js';
import { RETAINED_METHOD, type RetainedChange } from '../../delivery/retained/retained-calls.js';
import { RetainedStateMachine } from '../../delivery/retained/retained-state-machine.js';
import { recordChecksum } from '../../native/checksum.js';
import type { Logger } from '../../observability/logger.js';
import type { ShardBackend } from '../../service/backend.js';
import { startPubsub } from '../../service/pubsub/thread-pubsub.js';
import type { Machine } from '../runtime/machine.js';

type Options = {
  readonly machine: Machine;
  readonly logger: Logger;
  readonly backend: ShardBackend;
};

type Coordinator = { readonly runtime: CoordinatorRuntime<RetainedChange, RetainedStateMachine> };

export class ShardPubsub extends CoordinatorHost<Coordinator> {
  constructor({ machine, logger, backend }: Options) {
    const { clock, readRange } = machine;
    const create = (log: CoordinatorLog): Coordinator => ({
      runtime: new CoordinatorRuntime<RetainedChange, RetainedStateMachine>({
        log,
        clock,
        tuning: DEFAULT_RUNTIME_TUNING,
        createMachine: (context) =>
          new RetainedStateMachine(context, clock, DEFAULT_RETAINED_LIMITS, log),
      }),
    });
    super(
      { name: 'retained-message coordinator', topic: RETAINED_TOPIC, create },
      { clock, logger, readRange, crc: recordChecksum, later: clock.soon },
    );
    startPubsub(backend, logger);
    backend.rpc.register(RETAINED_METHOD, {
      serve: (key, calls, respond): undefined => {
        const runtime = this.find(key)?.runtime;
        if (runtime?.state === 'active') runtime.machine?.serve(calls, respond);
        else respond(null);
      },
    });
  }
}
