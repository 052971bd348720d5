/** Hosts a shard's MQTT session coordinators, and publishes their wills. Shard thread. */
import { LograftError } from '../../base/errors.js';
import { MQTT_SESSIONS_TOPIC } from '../../base/partition-key.js';
import type { Listener } from '../../config/listeners.js';
import type { CoordinatorLog } from '../../coordinator/coordinator-log.js';
import { CoordinatorHost } from '../../coordinator/host.js';
import { DEFAULT_RUNTIME_TUNING } from '../../coordinator/limits.js';
import { CoordinatorRuntime } from '../../coordinator/runtime.js';
import { nameOfKey } from '../../delivery/filter/topic-patterns.js';
import { decodeBody } from '../../delivery/half/half-records.js';
import { DEFAULT_SESSION_LIMITS } from '../../delivery/mqtt/limits.js';
import { SESSION_METHOD, TAKEOVER_METHOD } from '../../delivery/mqtt/session-calls.js';
import type { PendingWill, SessionChange } from '../../delivery/mqtt/session-records.js';
import {
  type SessionEnvironment,
  SessionStateMachine,
} from '../../delivery/mqtt/session-state-machine.js';
import { recordChecksum } from '../../native/checksum.js';
import type { Logger } from '../../observability/logger.js';
import { rateLimitedWarning } from '../../observability/rate-limited-warning.js';
import type { ShardBackend } from '../../service/backend.js';
import { qosOf } from '../../service/mqtt/session-headers.js';
import { sessionOwnerOf } from '../../service/mqtt/session-owner.js';
import { ShardService } from '../../service/service.js';
import { openSession } from '../../service/session.js';
import type { Machine } from '../runtime/machine.js';

const NO_ADDRESS = { host: '', port: 0 };
/** A will is published after its connection has ended, and perhaps by another node. */
const WILL_LISTENER: Listener = {
  name: 'mqtt',
  protocol: 'mqtt',
  address: NO_ADDRESS,
  advertised: NO_ADDRESS,
  tls: false,
  clientAuth: 'none',
  sasl: [],
};

type Options = Pick<SessionEnvironment, 'isProcessGone'> & {
  readonly machine: Machine;
  readonly logger: Logger;
  readonly backend: ShardBackend;
};

type Coordinator = { readonly runtime: CoordinatorRuntime<SessionChange, SessionStateMachine> };

export class ShardMqttSessions extends CoordinatorHost<Coordinator> {
  constructor(options: Options) {
    const { machine, logger, backend } = options;
    const { clock, readRange } = machine;
    const environment = environmentOf(options);
    const create = (log: CoordinatorLog): Coordinator => ({
      runtime: new CoordinatorRuntime<SessionChange, SessionStateMachine>({
        log,
        clock,
        tuning: DEFAULT_RUNTIME_TUNING,
        createMachine: (context) => new SessionStateMachine(context, environment),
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

function environmentOf({ backend, logger, isProcessGone }: Options): SessionEnvironment {
  const { clock } = backend;
  const warn = rateLimitedWarning(logger, clock, 'cannot publish a will');
  return {
    clock,
    limits: DEFAULT_SESSION_LIMITS,
    isProcessGone,
    publishWill: (will, done) => {
      publishWill(serviceFor(backend, will), will).then(
        () => done(true),
        (error) => {
          if (!(error instanceof LograftError)) throw error;
          warn({ reason: error.message });
          done(error.code !== 'TIMED_OUT');
        },
      );
    },
    forgetWill: (will) => {
      if (qosOf(publicationOf(will).headers) !== 2) return;
      const { atomic } = serviceFor(backend, will);
      atomic.release(`will:${will.id}`).catch((error) => {
        // An outcome that stays is evicted in the end.
        if (!(error instanceof LograftError)) throw error;
      });
    },
  };
}

/** The client's ACLs and quota apply, as they are now. */
function serviceFor(backend: ShardBackend, { principal, host }: PendingWill): ShardService {
  const session = openSession(WILL_LISTENER, `${host}:0`, backend.clock.wallMs());
  return new ShardService(backend, { ...session, principal });
}

function publicationOf({ body, isRetained }: PendingWill) {
  const { key, value, headers } = decodeBody(Buffer.from(body, 'base64'));
  return { name: nameOfKey(key), value, headers, isRetained };
}

async function publishWill({ pubsub, atomic }: ShardService, will: PendingWill): Promise<void> {
  const publication = publicationOf(will);
  if (qosOf(publication.headers) !== 2) {
    return new Promise((resolve, reject) => {
      pubsub.publish(publication, (error) => (error === null ? resolve() : reject(error)));
    });
  }
  await pubsub.open();
  if (will.isRetained) await pubsub.retain(publication);
  const sends = [pubsub.authorizedSend(publication)];
  const result = await atomic.commit({ id: `will:${will.id}`, sends, acks: [] });
  if (result.outcome === 'committed') return;
  const isFinal =
    result.outcome === 'aborted' && ['denied', 'invalid', 'too-large'].includes(result.cause);
  throw new LograftError(isFinal ? 'INVALID_REQUEST' : 'TIMED_OUT', result.message);
}
