/** Wires the wills of one MQTT session coordinator to the shared log. Shard thread. */
import { LograftError } from '../../base/errors.js';
import type { Listener } from '../../config/listeners.js';
import { FEATURE_LEVEL_WILL_ORDERING } from '../../control/image/records.js';
import { nameOfKey } from '../../delivery/filter/topic-patterns.js';
import { decodeBody } from '../../delivery/half/half-records.js';
import type { PendingWill } from '../../delivery/mqtt/session-records.js';
import type { WillPorts } from '../../delivery/mqtt/will-publisher.js';
import { recordChecksum } from '../../native/checksum.js';
import type { Warn } from '../../observability/rate-limited-warning.js';
import { encodeBatch } from '../../records/batch.js';
import { checkSends } from '../../service/atomic/check-sends.js';
import type { ShardBackend } from '../../service/backend.js';
import { qosOf } from '../../service/mqtt/session-headers.js';
import { pubsubOf } from '../../service/pubsub/thread-pubsub.js';
import { retainedChangeOf } from '../../service/pubsub/topic-publisher.js';
import { heldRecord } from '../../service/scheduled/held-record.js';
import { ShardService } from '../../service/service.js';
import { openSession } from '../../service/session.js';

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
/** Stands for a shared log that was deleted. */
const NO_LOG = { topicId: '', createdAt: 0 };

export type ShardWillsOptions = Pick<WillPorts, 'createMover'> & {
  readonly backend: ShardBackend;
  readonly warn: Warn;
};

export class ShardWills implements WillPorts {
  readonly createMover: WillPorts['createMover'];
  readonly #backend: ShardBackend;
  readonly #warn: Warn;
  readonly #partition: number;

  constructor({ backend, createMover, warn }: ShardWillsOptions, partition: number) {
    this.createMover = createMover;
    this.#backend = backend;
    this.#warn = warn;
    this.#partition = partition;
  }

  hasPlans(): boolean {
    return this.#backend.image().featureLevel >= FEATURE_LEVEL_WILL_ORDERING;
  }

  findInvalid(wills: readonly PendingWill[], done: Parameters<WillPorts['findInvalid']>[1]): void {
    pubsubOf(this.#backend)
      .log.open()
      .then(() => wills.filter((will) => !this.#isValid(will)))
      .then(done, (error) => done(this.#isFinal(error) ? wills : null));
  }

  recordOf(will: PendingWill) {
    const { name } = pubsubOf(this.#backend).log;
    const { topicId, createdAt } = this.#backend.image().topics.get(name) ?? NO_LOG;
    const record = decodeBody(Buffer.from(will.body, 'base64'));
    const records = [heldRecord({ topicId, partition: 0, createdAt }, record, 0, 0)];
    return { ...decodeBody(encodeBatch({ records }, recordChecksum)), offset: will.sessionEpoch };
  }

  fenceRetained(done: (token: string | null) => void): void {
    pubsubOf(this.#backend)
      .callRetained({ kind: 'fence', writer: this.#partition })
      .then(
        (result) => done(result.kind === 'token' ? result.token : null),
        (error) => {
          this.#isFinal(error);
          done(null);
        },
      );
  }

  retain(wills: readonly PendingWill[], token: string, done: (isStored: boolean) => void): void {
    const nowMs = this.#backend.clock.wallMs();
    const changes = wills.map((will) => retainedChangeOf(publicationOf(will), nowMs));
    pubsubOf(this.#backend)
      .callRetained({ kind: 'set-fenced', writer: this.#partition, token, changes })
      .then(
        ({ kind }) => {
          if (kind === 'full') this.#warn({ reason: 'too many messages are retained to keep it' });
          done(kind !== 'fenced');
        },
        (error) => {
          this.#isFinal(error);
          done(false);
        },
      );
  }

  publishDirectly(will: PendingWill, done: (isFinal: boolean) => void): void {
    publish(this.#serviceFor(will), will).then(
      () => done(true),
      (error) => done(this.#isFinal(error)),
    );
  }

  forget(will: PendingWill): void {
    if (qosOf(publicationOf(will).headers) !== 2) return;
    const { atomic } = this.#serviceFor(will);
    atomic.release(`will:${will.id}`).catch((error) => {
      // An outcome that stays is evicted in the end.
      if (!(error instanceof LograftError)) throw error;
    });
  }

  reportDropped(count: number, reason: string): void {
    this.#warn({ dropped: count, reason });
  }

  /** @throws LograftError TIMED_OUT */
  #isValid(will: PendingWill): boolean {
    const { access, pubsub } = this.#serviceFor(will);
    try {
      checkSends(this.#backend, access, [pubsub.authorizedSend(publicationOf(will))]);
      return true;
    } catch (error) {
      if (this.#isFinal(error)) return false;
      throw error;
    }
  }

  /** Also logs the error. */
  #isFinal(error: unknown): boolean {
    if (!(error instanceof LograftError)) {
      this.#backend.reportError('task', error, { task: 'will' });
      return false;
    }
    this.#warn({ reason: error.message });
    const isLowDisk = error.code === 'STORAGE_FULL' && this.#backend.lowDisks().length > 0;
    return error.code !== 'TIMED_OUT' && !isLowDisk;
  }

  /** The client's ACLs apply, as they are now. */
  #serviceFor({ principal, host }: PendingWill): ShardService {
    const session = openSession(WILL_LISTENER, `${host}:0`, this.#backend.clock.wallMs());
    return new ShardService(this.#backend, { ...session, principal });
  }
}

function publicationOf({ body, isRetained }: PendingWill) {
  const { key, value, headers } = decodeBody(Buffer.from(body, 'base64'));
  return { name: nameOfKey(key), value, headers, isRetained };
}

async function publish({ pubsub, atomic }: ShardService, will: PendingWill): Promise<void> {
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
