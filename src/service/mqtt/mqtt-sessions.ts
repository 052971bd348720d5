/** Opens MQTT sessions for one client connection: `service.mqttSessions`. Shard thread. */
import { LograftError } from '../../base/errors.js';
import { CLIENT_ID_BYTES_MAX, clampInterval, WILL_BYTES_MAX } from '../../delivery/mqtt/limits.js';
import type { Connect, SessionResult, Will } from '../../delivery/mqtt/session-calls.js';
import { recordChecksum } from '../../native/checksum.js';
import { encodeBatch } from '../../records/batch.js';
import type { ShardBackend } from '../backend.js';
import { checkPublication } from '../pubsub/topic-publisher.js';
import type { Session } from '../session.js';
import { MqttSession, type SessionService } from './mqtt-session.js';
import { sessionHeaders } from './session-headers.js';
import { sessionOwnerOf } from './session-owner.js';
import type { ConnectOptions, SessionListener } from './session-types.js';

type Client = SessionService & { readonly session: Session };

export class MqttSessions {
  readonly #backend: ShardBackend;
  readonly #client: Client;

  constructor(backend: ShardBackend, client: Client) {
    this.#backend = backend;
    this.#client = client;
  }

  /**
   * Takes the session over from any other connection in the cluster. Rejects with LograftError
   * NOT_AUTHORIZED, INVALID_REQUEST, STORAGE_FULL or TIMED_OUT.
   */
  async connect(options: ConnectOptions, listener: SessionListener): Promise<MqttSession> {
    const client = this.#client;
    const { clientId, isCleanStart, receiveMax } = options;
    const { principal } = client.session;
    if (principal === null)
      throw new LograftError('NOT_AUTHORIZED', 'the client has not logged in');
    if (clientId === '' || Buffer.byteLength(clientId) > CLIENT_ID_BYTES_MAX) {
      refuse(`a client id must have 1 to ${CLIENT_ID_BYTES_MAX} bytes`);
    }
    const owner = sessionOwnerOf(this.#backend);
    const connectionId = owner.nextConnectionId();
    const expiryMs = clampInterval(options.expiryMs);
    // This also waits for a starting node, which has no ACLs yet.
    const logEnd = await client.pubsub.end();
    const will = this.#willOf(options);
    const call: Connect = {
      ...{ kind: 'connect', clientId, connectionId, principal, isCleanStart, expiryMs, will },
      isForced: false,
      logId: logEnd.topicId,
    };
    const opened = { options: { clientId, expiryMs, receiveMax }, connectionId, logEnd, listener };
    return new Promise((resolve, reject) => {
      let isLate = false;
      const onTimeout = (): void => {
        isLate = true;
        reject(new LograftError('TIMED_OUT', "the session's coordinator is unavailable"));
      };
      const send = (isForced: boolean): void =>
        owner.add(clientId, { build: () => ({ ...call, isForced }), done, onTimeout });
      const done = client.boundary.guard((state: SessionResult): void => {
        if (state.kind === 'held' && !isLate) {
          const { ownerId, sessionEpoch } = state;
          return owner.requestTakeover(ownerId, { clientId, sessionEpoch }, () => send(true));
        }
        if (state.kind !== 'connected') return reject(errorOf(state));
        const session = new MqttSession(owner, client, { ...opened, state });
        if (isLate) client.boundary.watch(session.close({ hasWill: false }));
        else resolve(session);
      });
      send(false);
    });
  }

  #willOf({ will }: ConnectOptions): Will | null {
    if (will === null) return null;
    checkPublication(this.#client.access, will);
    const { name, value, qos, isRetained = false } = will;
    const headers = [...will.headers, ...sessionHeaders(qos, isRetained, null)];
    const body = encodeBatch({ records: [{ key: name, value, headers }] }, recordChecksum);
    if (body.length > WILL_BYTES_MAX) refuse(`a will may have at most ${WILL_BYTES_MAX} bytes`);
    const { host } = this.#client.session.peer;
    return {
      body: body.toString('base64'),
      isRetained,
      delayMs: clampInterval(will.delayMs),
      host,
    };
  }
}

function errorOf({ kind }: SessionResult): LograftError {
  if (kind === 'full') return new LograftError('STORAGE_FULL', 'there are too many MQTT sessions');
  return kind === 'foreign'
    ? new LograftError('NOT_AUTHORIZED', 'the client id has a session of another user')
    : new LograftError('TIMED_OUT', 'a newer connection has the same client id');
}

function refuse(message: string): never {
  throw new LograftError('INVALID_REQUEST', message);
}
