/** Hosts a shard's MQTT session coordinators. Shard thread. */
import { MQTT_SESSIONS_TOPIC, type PartitionKey } from '../../base/partition-key.js';
import type { CoordinatorLog } from '../../coordinator/coordinator-log.js';
import { CoordinatorHost, type HostOptions } from '../../coordinator/host.js';
import { DEFAULT_RUNTIME_TUNING } from '../../coordinator/limits.js';
import { CoordinatorRuntime } from '../../coordinator/runtime.js';
import { DEFAULT_SESSION_LIMITS } from '../../delivery/mqtt/limits.js';
import { SESSION_METHOD, TAKEOVER_METHOD } from '../../delivery/mqtt/session-calls.js';
import type { SessionChange } from '../../delivery/mqtt/session-records.js';
import {
  type SessionEnvironment,
  SessionStateMachine,
} from '../../delivery/mqtt/session-state-machine.js';
import type { Logger } from '../../observability/logger.js';
import { rateLimitedWarning } from '../../observability/rate-limited-warning.js';
import type { ShardBackend } from '../../service/backend.js';
import { sessionOwnerOf } from '../../service/mqtt/session-owner.js';
import type { ShardMoves } from './shard-moves.js';
import { ShardWills } from './shard-wills.js';

type Options = Pick<SessionEnvironment, 'isProcessGone'> & {
  readonly hosting: HostOptions;
  readonly logger: Logger;
  readonly backend: ShardBackend;
  readonly moves: ShardMoves;
};

type Coordinator = { readonly runtime: CoordinatorRuntime<SessionChange, SessionStateMachine> };

export class ShardMqttSessions extends CoordinatorHost<Coordinator> {
  constructor(options: Options) {
    const { hosting, logger, backend, moves, isProcessGone } = options;
    const { clock } = backend;
    const warn = rateLimitedWarning(logger, backend.clock, 'cannot publish a will');
    const environmentOf = (partition: number): SessionEnvironment => ({
      clock: backend.clock,
      limits: DEFAULT_SESSION_LIMITS,
      isProcessGone,
      wills: new ShardWills({ backend, warn, createMover: moves.createMover }, partition),
    });
    const create = (log: CoordinatorLog, { partition }: PartitionKey): Coordinator => ({
      runtime: new CoordinatorRuntime<SessionChange, SessionStateMachine>({
        log,
        clock,
        tuning: DEFAULT_RUNTIME_TUNING,
        createMachine: (context) => new SessionStateMachine(context, environmentOf(partition)),
      }),
    });
    super({ name: 'MQTT session coordinator', topic: MQTT_SESSIONS_TOPIC, create }, hosting);
    backend.rpc.register(SESSION_METHOD, {
      serve: (key, request, respond): undefined => {
        this.serve(key, respond, null, (machine, done) => machine.serve(request, done));
      },
    });
    backend.rpc.registerPinned(TAKEOVER_METHOD, {
      serve: (_key, ref, respond): undefined => {
        const closed = sessionOwnerOf(backend).serveTakeover(ref);
        void closed.then(() => respond(true));
      },
    });
  }
}
