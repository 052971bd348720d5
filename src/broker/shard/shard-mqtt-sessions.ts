/** Hosts a shard's MQTT session coordinators. Shard thread. */
import { MQTT_SESSIONS_TOPIC, type PartitionKey } from '../../base/partition-key.js';
import type { CoordinatorLog } from '../../coordinator/coordinator-log.js';
import { CoordinatorHost } from '../../coordinator/host.js';
import { DEFAULT_RUNTIME_TUNING } from '../../coordinator/limits.js';
import { CoordinatorRuntime } from '../../coordinator/runtime.js';
import { DEFAULT_SESSION_LIMITS } from '../../delivery/mqtt/limits.js';
import { SESSION_METHOD, TAKEOVER_METHOD } from '../../delivery/mqtt/session-calls.js';
import type { SessionChange } from '../../delivery/mqtt/session-records.js';
import {
  type SessionEnvironment,
  SessionStateMachine,
} from '../../delivery/mqtt/session-state-machine.js';
import { recordChecksum } from '../../native/checksum.js';
import type { Logger } from '../../observability/logger.js';
import { rateLimitedWarning } from '../../observability/rate-limited-warning.js';
import type { ShardBackend } from '../../service/backend.js';
import { sessionOwnerOf } from '../../service/mqtt/session-owner.js';
import type { Machine } from '../runtime/machine.js';
import type { ShardMoves } from './shard-moves.js';
import { ShardWills } from './shard-wills.js';

type Options = Pick<SessionEnvironment, 'isProcessGone'> & {
  readonly machine: Machine;
  readonly logger: Logger;
  readonly backend: ShardBackend;
  readonly moves: ShardMoves;
};

type Coordinator = { readonly runtime: CoordinatorRuntime<SessionChange, SessionStateMachine> };

export class ShardMqttSessions extends CoordinatorHost<Coordinator> {
  constructor(options: Options) {
    const { machine, logger, backend, moves, isProcessGone } = options;
    const { clock, readRange } = machine;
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
    super(
      { name: 'MQTT session coordinator', topic: MQTT_SESSIONS_TOPIC, create },
      { clock, logger, readRange, crc: recordChecksum, later: clock.soon },
    );
    backend.rpc.register(SESSION_METHOD, {
      serve: (key, request, respond): undefined => {
        const runtime = this.find(key)?.runtime;
        if (runtime?.state === 'active') runtime.machine?.serve(request, respond);
        else respond(null);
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
