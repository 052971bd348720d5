/**
 * One client's connection: the login, the order of frames, and errors. Shard thread.
 *
 *     connecting ── CONNECT ──▶ open ── DISCONNECT, FIN or a fatal error ──▶ closing
 *
 * Closing first sends the responses to all earlier frames. Timeouts use the system clock, because
 * clients keep real time when a test advances the cluster's.
 */
import { isUtf8 } from 'node:buffer';
import { systemClock } from '../../base/clock.js';
import { printable } from '../../base/printable.js';
import type { MonotonicMs } from '../../base/units.js';
import type { ConnectionId } from '../../native/sockets.js';
import { INTERNAL_ERROR_TEXT } from '../../observability/error-boundary.js';
import type { Login } from '../../security/sasl/login.js';
import { DestinationError } from '../../service/destinations/destination-error.js';
import { BODY_BYTES_MAX } from '../../service/destinations/limits.js';
import { ConnectionPermit } from '../../service/quota/connection-quota.js';
import type { ShardService } from '../../service/service.js';
import { logInWithPassword, revocationOf } from '../password-login.js';
import { ByteStream, type StreamHost, type StreamReceiver } from '../byte-stream.js';
import { SHARED_BYTES_MIN } from '../socket-output.js';
import {
  encodeFrame,
  encodeFrameParts,
  type Frame,
  NO_BODY,
  ProtocolError,
  quoted,
  VERSIONS,
  type Version,
} from './codec/frame.js';
import { type ClientFrame, FrameParser, HEAD_BYTES_MAX } from './codec/frame-parser.js';
import { Heartbeats } from './heartbeats.js';
import { type Done, type Outcome, Responses } from './responses.js';
import { StompSession } from './stomp-session.js';
import type { Peer } from './subscription.js';

const CONNECT_MS_MAX = 10_000;
/** Longer than any send or flush may take. */
const CLOSING_MS_MAX = 60_000;

export type ConnectionHost = StreamHost & {
  onLogin(id: ConnectionId): void;
};

export class StompConnection implements Peer, StreamReceiver {
  readonly stream: ByteStream;
  readonly #id: ConnectionId;
  readonly #host: ConnectionHost;
  readonly #parser = new FrameParser(HEAD_BYTES_MAX);
  readonly #responses = new Responses((outcome) => this.#respond(outcome));
  readonly #permit = new ConnectionPermit();
  #service: ShardService;
  #state: 'connecting' | 'open' | 'closing' = 'connecting';
  #session: StompSession | null = null;
  #login: Login | null = null;
  #heartbeats: Heartbeats | null = null;
  #deadlineMs: MonotonicMs = systemClock.monotonicMs() + CONNECT_MS_MAX;
  /** A frame is running that later ones must wait for. */
  #isBusy = false;
  #isWaiting = false;
  #isAwaitingClient = false;
  #hasInputEnded = false;

  constructor(id: ConnectionId, service: ShardService, host: ConnectionHost) {
    this.#id = id;
    this.#service = service;
    this.#host = host;
    this.stream = new ByteStream(id, service, host, this);
  }

  get version(): Version {
    return this.#parser.version ?? '1.0';
  }

  get isCongested(): boolean {
    return this.stream.isCongested;
  }

  onBytes(bytes: Buffer): void {
    if (this.#state === 'closing') return;
    this.#parser.push(bytes);
    this.#run();
  }

  onEnd(): void {
    this.#hasInputEnded = true;
    this.#session?.stopDeliveries();
    this.#run();
  }

  onDrained(): void {
    this.#session?.resumeDeliveries();
    this.#resume();
  }

  write(frame: Frame, version = this.version): void {
    const { stream } = this;
    const isText = stream.isWebSocket && isUtf8(frame.body);
    if (frame.body.length < SHARED_BYTES_MIN) stream.write(encodeFrame(frame, version), isText);
    else stream.writeShared(encodeFrameParts(frame, version), isText);
  }

  /** With null it sends no ERROR frame. */
  fail(error: unknown): void {
    if (this.#state !== 'closing') this.#close(this.#responses.reserve(null), error);
  }

  tick(nowMs: MonotonicMs): void {
    if (nowMs >= this.#deadlineMs) {
      return this.abort(this.#state === 'closing' ? null : 'CONNECT did not complete in time');
    }
    if (this.#state !== 'open') return;
    if (this.#heartbeats?.check(nowMs) === false) return this.abort('missed heartbeats');
    const revocation = revocationOf(this.#service, this.#login as Login);
    if (revocation !== null) this.fail(new DestinationError('security', revocation));
    else if (!this.#permit.renew(this.#service.quota)) this.fail(quotaExceeded());
    else this.#resume();
  }

  /** Closes without waiting for pending responses. */
  abort(reason: string | null): void {
    if (reason !== null) this.#sendError(new DestinationError('unavailable', reason), undefined);
    this.release();
  }

  /** Unlike `abort`, it lets the ERROR frame reach a client that is still sending. */
  endWithInternalError(): void {
    this.#state = 'closing';
    this.#sendError(new DestinationError('unavailable', INTERNAL_ERROR_TEXT), undefined);
    this.stream.end();
    this.#session?.stopDeliveries();
  }

  /** The socket is closed, or may be. */
  release(): void {
    this.#state = 'closing';
    this.#deadlineMs = Infinity;
    this.#session?.stopDeliveries();
    this.#service.boundary.watch(this.#session?.client.close());
    this.#permit.release();
    this.stream.destroy();
  }

  #run(): void {
    this.#isWaiting = false;
    try {
      while (this.#state !== 'closing') {
        this.#isWaiting = this.#mustWait();
        const frame = this.#isWaiting ? null : this.#parser.next();
        if (frame === null) break;
        this.#onFrame(frame);
      }
    } catch (error) {
      this.fail(error);
    }
    if (this.#hasInputEnded && !this.#isWaiting) this.fail(null);
    // Reading a little further shows whether a waiting client has left.
    this.stream.setPaused(this.#isWaiting && this.#parser.bufferedBytes > HEAD_BYTES_MAX);
  }

  #mustWait(): boolean {
    if (this.#isBusy || this.stream.isFull || this.#responses.isFull) return true;
    const client = this.#session?.client;
    if (!client?.isBackedUp) return false;
    if (this.#isAwaitingClient) return true;
    this.#isAwaitingClient = true;
    client.whenReady(() => {
      this.#isAwaitingClient = false;
      this.#service.clock.soon(() => this.#run());
    });
    return true;
  }

  #resume(): void {
    if (!this.#isWaiting) return;
    this.#isWaiting = false;
    this.#service.clock.soon(() => this.#run());
  }

  #onFrame(frame: ClientFrame): void {
    const done = this.#responses.reserve(frame);
    if (frame.command === 'DISCONNECT') return this.#close(done, null);
    const onError = (error: unknown) => {
      if (this.#state === 'open' && !endsConnection(error)) done(error);
      else this.#close(done, error);
    };
    let running: Promise<void> | void;
    try {
      running =
        this.#session === null ? this.#connect(frame, done) : this.#session.handle(frame, done);
    } catch (error) {
      return onError(error);
    }
    if (!(running instanceof Promise)) return;
    this.#isBusy = true;
    this.#service.boundary.watch(
      running.catch(onError).then(() => {
        this.#isBusy = false;
        this.#resume();
      }),
    );
  }

  async #connect({ command, headers }: Frame, done: Done): Promise<void> {
    if (command !== 'CONNECT' && command !== 'STOMP') {
      throw new ProtocolError(`the first frame must be CONNECT or STOMP, not ${command}`);
    }
    const version = negotiateVersion(headers.get('accept-version'));
    this.#parser.version = version;
    const header = (name: string) =>
      (version === '1.0' ? headers.get(name)?.trim() : headers.get(name)) ?? '';
    const heartbeats = new Heartbeats(this.stream, headers.get('heart-beat'));
    const given = { user: header('login'), password: header('passcode') };
    const login = await logInWithPassword(this.#service, given);
    if (login.kind !== 'success') throw new DestinationError('security', login.reason);
    if (this.#state !== 'connecting') return done(null);
    const clientId = header('client-id');
    const { client } = this.#openSession(login, clientId);
    if (clientId !== '') await client.claimClientId(clientId);
    if (this.#state !== 'connecting') return done(null);
    this.#state = 'open';
    this.#deadlineMs = Infinity;
    this.#heartbeats = heartbeats;
    const connected = new Map(
      Object.entries({
        version,
        'heart-beat': heartbeats.header,
        session: clientId || this.#service.session.connection.id,
        server: 'lograft',
      }),
    );
    // Like CONNECT, it has no escapes.
    this.write({ command: 'CONNECTED', headers: connected, body: NO_BODY }, '1.0');
    done(null);
  }

  #openSession(login: Login, clientId: string): StompSession {
    const service = this.#service.withPrincipal(login.principal);
    this.#service = service;
    this.#login = login;
    this.#host.onLogin(this.#id);
    service.quota.setClientId(clientId);
    if (!this.#permit.renew(service.quota)) throw quotaExceeded();
    this.stream.onLogin();
    this.#parser.bodyBytesMax = BODY_BYTES_MAX;
    const client = service.destinations.connect({ onEvicted: (error) => this.fail(error) });
    this.#session = new StompSession(client, this, service.clock);
    return this.#session;
  }

  /** The last response follows the cleanup, so the client can at once reconnect with its id. */
  #close(done: Done, error: unknown): void {
    this.#state = 'closing';
    this.#deadlineMs = Math.min(this.#deadlineMs, systemClock.monotonicMs() + CLOSING_MS_MAX);
    this.#session?.stopDeliveries();
    const client = this.#session?.client;
    const finish = async (outcome: unknown) => {
      await client?.close();
      this.#permit.release();
      done(outcome, () => this.stream.end());
    };
    this.#service.boundary.watch(
      (client?.flush() ?? Promise.resolve()).then(
        () => finish(error),
        (flushError) => finish(error ?? flushError),
      ),
    );
  }

  #respond({ receipt, error, next }: Outcome): void {
    if (error !== null) this.#sendError(error, receipt);
    else if (receipt !== undefined) {
      this.write({
        command: 'RECEIPT',
        headers: new Map([['receipt-id', receipt]]),
        body: NO_BODY,
      });
    }
    next?.();
    if (error !== null && endsConnection(error)) {
      // Later frames may have been started. They must get no receipt.
      this.fail(null);
      this.stream.end();
    }
    if (!this.#responses.isFull && !this.#isBusy && !this.#isAwaitingClient) this.#resume();
  }

  #sendError(error: unknown, receipt: string | undefined): void {
    const fields = { client: this.#service.session.peer.host, user: this.#login?.user };
    const isKnown = error instanceof ProtocolError || error instanceof DestinationError;
    if (!isKnown) return this.#service.boundary.fail(error);
    const reason = printable(error.message);
    this.#host.warn({ ...fields, reason });
    const body = Buffer.from(`${reason}\n`);
    const headers = new Map([['message', reason]]);
    if (receipt !== undefined) headers.set('receipt-id', receipt);
    if (this.#parser.version === null) headers.set('version', [...VERSIONS].reverse().join(','));
    headers.set('content-type', 'text/plain').set('content-length', String(body.length));
    this.write({ command: 'ERROR', headers, body });
  }
}

function negotiateVersion(accepted = '1.0'): Version {
  const offered = accepted.split(',').map((version) => version.trim());
  const version = VERSIONS.find((known) => offered.includes(known));
  if (version !== undefined) return version;
  throw new ProtocolError(`no supported version in accept-version ${quoted(accepted)}`);
}

/** As in ActiveMQ, a connection outlives the refusal of a well-formed frame. */
function endsConnection(error: unknown): boolean {
  return !(error instanceof DestinationError) || error.reason === 'unavailable';
}

function quotaExceeded(): DestinationError {
  return new DestinationError('resource-allocation', 'the max_connections quota is exceeded');
}
