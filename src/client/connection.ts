/**
 * Typed requests over a {@link FrameSocket}: version negotiation, login, correlation ids, timeouts.
 * Every request settles with a response or an error. A timeout closes the connection,
 * because Kafka responds in order and all later requests are blocked too.
 */
import { decodeResponse, encodeRequestFrame } from '../protocol/kafka/frame.js';
import { apiVersionsApi } from '../protocol/kafka/messages/api-versions.js';
import { saslHandshakeApi } from '../protocol/kafka/messages/sasl-handshake.js';
import { ERROR } from '../protocol/kafka/errors.js';
import type { Api, DecodedFields, EncodableFields, Fields } from '../protocol/kafka/schema.js';
import type { Address } from './address.js';
import { ConnectionError, KafkaError } from './errors.js';
import { type Closure, type Dial, type FrameEvents, FrameSocket } from './frame-socket.js';
import type { ClientSasl, ClientSecurity } from './security.js';
import { findMissingSasl, findTlsMismatch, type Probe } from './security-mismatch.js';

/** The broker's ranges are not known yet, and every broker understands this one. */
const HANDSHAKE_VERSION = 0;
/** The share of a SASL session's lifetime after which it is renewed. */
const RENEWAL_SHARE = 0.5;

export type ConnectionOptions = {
  readonly clientId: string;
  /** For connecting and for the handshake together. */
  readonly connectTimeoutMs: number;
  readonly requestTimeoutMs: number;
  readonly security?: ClientSecurity | undefined;
};

type Waiter = {
  readonly api: Api;
  readonly version: number;
  readonly resolve: (body: unknown) => void;
  readonly reject: (error: Error) => void;
  readonly timer: NodeJS.Timeout;
};

export class Connection {
  readonly address: Address;
  readonly #socket: FrameSocket;
  readonly #options: ConnectionOptions;
  readonly #waiters = new Map<number, Waiter>();
  #versions: ReadonlyMap<number, { minVersion: number; maxVersion: number }> = new Map();
  #nextCorrelationId = 1;
  #error: ConnectionError | null = null;
  /** Including that of ApiVersions. */
  #responses = 0;
  /** Shared by all requests that failed with the connection. */
  #diagnosis: Promise<Error | null> | null = null;
  #renewAtMs = Infinity;
  /** Set during re-authentication, when no other request may be sent. */
  #renewal: Promise<void> | null = null;
  /** Responses arrive in order, so nothing is in flight once this has settled. */
  #lastExchange: Promise<unknown> = Promise.resolve();

  private constructor(address: Address, options: ConnectionOptions, dial: Dial | undefined) {
    this.address = address;
    this.#options = options;
    const events: FrameEvents = {
      // Copied, because decoded responses keep views of the frame.
      onFrame: (bytes, start, end) => this.#settle(Buffer.from(bytes.subarray(start, end))),
      onClosed: (reason, closure) => this.#fail(reason, closure),
    };
    this.#socket = new FrameSocket(address, events, dial);
  }

  /** Connects, fetches the API versions and logs in. Throws ConnectionError, SecurityError. */
  static async open(address: Address, options: ConnectionOptions): Promise<Connection> {
    const { tls, sasl } = options.security ?? {};
    const connection = await Connection.#connect(address, options).catch(async (error) => {
      if (!(error instanceof ConnectionError)) throw error;
      const probe = Connection.#probeOf(address, options);
      throw (await findTlsMismatch(address, tls, error, probe)) ?? error;
    });
    if (sasl !== undefined) await connection.#logIn(sasl);
    return connection;
  }

  static #probeOf(address: Address, options: ConnectionOptions): Probe {
    return async (tls) => {
      const connection = await Connection.#connect(address, { ...options, security: { tls } });
      // A failed probe must not start another one.
      connection.#diagnosis = Promise.resolve(null);
      return connection;
    };
  }

  static async #connect(address: Address, options: ConnectionOptions): Promise<Connection> {
    const tls = options.security?.tls;
    const dial = tls && (await import('./tls.js')).tlsDialer(tls);
    const connection = new Connection(address, options, dial);
    // Until 'connect' the request below waits in the socket, so one timeout covers both.
    const body = await connection.#exchange(
      apiVersionsApi,
      HANDSHAKE_VERSION,
      {},
      options.connectTimeoutMs,
    );
    if (body.errorCode !== ERROR.NONE) {
      connection.close();
      throw new KafkaError(body.errorCode, `${address.host}:${address.port}: ApiVersions`);
    }
    connection.#versions = new Map(body.apiKeys.map((range) => [range.apiKey, range]));
    return connection;
  }

  get isOpen(): boolean {
    return this.#error === null;
  }

  /** When the SASL session is due for renewal, in performance.now() time; Infinity for never. */
  get renewAtMs(): number {
    return this.#renewAtMs;
  }

  /** Gives the socket of an idle connection to the caller, which must not use this object again. */
  detach(events: FrameEvents): FrameSocket {
    this.#socket.setEvents(events);
    return this.#socket;
  }

  /** Sends in the newest common version. Throws ConnectionError, KafkaError, SecurityError. */
  async request<Q extends Fields, S extends Fields>(
    api: Api<Q, S>,
    body: EncodableFields<Q>,
    timeoutMs = this.#options.requestTimeoutMs,
  ): Promise<DecodedFields<S>> {
    if (this.#maybeRenew()) await this.#renewal;
    const exchange = this.#exchange(api, this.versionOf(api), body, timeoutMs);
    this.#lastExchange = exchange;
    try {
      return await exchange;
    } catch (error) {
      this.#diagnosis ??= this.#diagnose();
      throw (await this.#diagnosis) ?? error;
    }
  }

  /** For the one request without a response, Produce with acks=0; resolves once it is sent. */
  async post<Q extends Fields, S extends Fields>(
    api: Api<Q, S>,
    body: EncodableFields<Q>,
  ): Promise<void> {
    if (this.#maybeRenew()) await this.#renewal;
    if (this.#error !== null) throw this.#error;
    const frame = this.#encode(api, this.versionOf(api), this.#nextCorrelationId++, body);
    return new Promise((resolve, reject) => {
      this.#socket.send(frame, (error) => {
        if (error == null) resolve();
        else reject(this.#error ?? new ConnectionError(this.address, error.message));
      });
    });
  }

  versionOf(api: Api): number {
    // Lograft's own APIs are served but not advertised.
    if (api.isPrivate) return api.advertised.max;
    const theirs = this.#versions.get(api.key);
    const version = Math.min(api.advertised.max, theirs?.maxVersion ?? -1);
    if (theirs === undefined || version < Math.max(api.serveFrom, theirs.minVersion)) {
      const { host, port } = this.address;
      throw new KafkaError(ERROR.UNSUPPORTED_VERSION, `${host}:${port}: ${api.name}`);
    }
    return version;
  }

  close(): void {
    this.#fail('closed by this client');
  }

  async #logIn(sasl: ClientSasl): Promise<void> {
    const { logIn, saslNotEnabled } = await import('./sasl.js');
    const startMs = performance.now();
    try {
      if (!this.#versions.has(saslHandshakeApi.key)) throw saslNotEnabled(this.address);
      const lifetimeMs = await logIn(this.address, sasl, (api, body) =>
        this.#exchange(api, this.versionOf(api), body, this.#options.requestTimeoutMs),
      );
      this.#renewAtMs = startMs + lifetimeMs * RENEWAL_SHARE;
    } catch (error) {
      this.close();
      if (!(error instanceof ConnectionError) || error.closure === undefined) throw error;
      const reason =
        'closed during login: the broker cannot verify these credentials at the moment';
      throw new ConnectionError(this.address, reason, error.closure);
    }
  }

  /** Starts re-authentication (KIP-368) if it is due. Returns whether it is in progress. */
  #maybeRenew(): boolean {
    const sasl = this.#options.security?.sasl;
    if (sasl !== undefined && performance.now() >= this.#renewAtMs) {
      this.#renewal ??= this.#lastExchange.then(async () => {
        await this.#logIn(sasl);
        this.#renewal = null;
      });
    }
    return this.#renewal !== null;
  }

  /** A listener with SASL answers ApiVersions, and closes the connection at any other request. */
  async #diagnose(): Promise<Error | null> {
    if (this.#responses > 1 || this.#error?.closure === undefined) return null;
    if (!this.#versions.has(saslHandshakeApi.key)) return null;
    const probe = Connection.#probeOf(this.address, this.#options);
    return findMissingSasl(this.address, this.#options.security?.tls, probe);
  }

  #exchange<Q extends Fields, S extends Fields>(
    api: Api<Q, S>,
    version: number,
    body: EncodableFields<Q>,
    timeoutMs: number,
  ): Promise<DecodedFields<S>> {
    if (this.#error !== null) return Promise.reject(this.#error);
    const correlationId = this.#nextCorrelationId++;
    const frame = this.#encode(api, version, correlationId, body);
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => {
        this.#fail(`no response to ${api.name} within ${timeoutMs} ms`);
      }, timeoutMs);
      this.#waiters.set(correlationId, {
        api: api as unknown as Api,
        version,
        resolve: resolve as (body: unknown) => void,
        reject,
        timer,
      });
      this.#socket.send(frame);
    });
  }

  #encode<Q extends Fields, S extends Fields>(
    api: Api<Q, S>,
    apiVersion: number,
    correlationId: number,
    body: EncodableFields<Q>,
  ): Buffer {
    const { clientId } = this.#options;
    return encodeRequestFrame(api, { apiVersion, correlationId, clientId, body });
  }

  #settle(frame: Buffer): void {
    const waiter = this.#waiters.get(frame.readInt32BE(0));
    if (waiter === undefined) {
      this.#fail('a response with an unknown correlation id');
      return;
    }
    this.#waiters.delete(frame.readInt32BE(0));
    clearTimeout(waiter.timer);
    this.#responses += 1;
    try {
      const { body } = decodeResponse(waiter.api, waiter.version, frame, 0, frame.length);
      waiter.resolve(body);
    } catch (error) {
      const reason = `unreadable ${waiter.api.name} response: ${(error as Error).message}`;
      waiter.reject(new ConnectionError(this.address, reason));
      this.#fail(reason);
    }
  }

  #fail(reason: string, closure?: Closure): void {
    if (this.#error !== null) return;
    this.#error = new ConnectionError(this.address, reason, closure);
    this.#socket.close();
    for (const waiter of this.#waiters.values()) {
      clearTimeout(waiter.timer);
      waiter.reject(this.#error);
    }
    this.#waiters.clear();
  }
}
