/**
 * Typed requests over a {@link FrameSocket}: version negotiation, correlation ids and timeouts.
 * Every request settles with a response or a ConnectionError. A timeout closes the connection,
 * because Kafka responds in order and all later requests are blocked too.
 */
import { decodeResponse, encodeRequestFrame } from '../protocol/kafka/frame.js';
import { apiVersionsApi } from '../protocol/kafka/messages/api-versions.js';
import { ERROR } from '../protocol/kafka/errors.js';
import type { Api, DecodedFields, EncodableFields, Fields } from '../protocol/kafka/schema.js';
import type { Address } from './address.js';
import { ConnectionError, KafkaError } from './errors.js';
import { FrameSocket } from './frame-socket.js';

/** The broker's ranges are not known yet, and every broker understands this one. */
const HANDSHAKE_VERSION = 0;

export type ConnectionOptions = {
  readonly clientId: string;
  /** For connecting and for the handshake together. */
  readonly connectTimeoutMs: number;
  readonly requestTimeoutMs: number;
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

  private constructor(address: Address, options: ConnectionOptions) {
    this.address = address;
    this.#options = options;
    this.#socket = new FrameSocket(address, {
      // Copied, because decoded responses keep views of the frame.
      onFrame: (bytes, start, end) => this.#settle(Buffer.from(bytes.subarray(start, end))),
      onClosed: (reason) => this.#fail(reason),
    });
  }

  /** Connects and fetches the broker's API versions. Throws ConnectionError. */
  static async open(address: Address, options: ConnectionOptions): Promise<Connection> {
    const connection = new Connection(address, options);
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

  /** Sends in the newest version both sides support. Throws ConnectionError, KafkaError. */
  async request<Q extends Fields, S extends Fields>(
    api: Api<Q, S>,
    body: EncodableFields<Q>,
    timeoutMs = this.#options.requestTimeoutMs,
  ): Promise<DecodedFields<S>> {
    return this.#exchange(api, this.versionOf(api), body, timeoutMs);
  }

  /** For the one request without a response, Produce with acks=0; resolves once it is sent. */
  post<Q extends Fields, S extends Fields>(
    api: Api<Q, S>,
    body: EncodableFields<Q>,
  ): Promise<void> {
    if (this.#error !== null) return Promise.reject(this.#error);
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
    try {
      const { body } = decodeResponse(waiter.api, waiter.version, frame, 0, frame.length);
      waiter.resolve(body);
    } catch (error) {
      const reason = `unreadable ${waiter.api.name} response: ${(error as Error).message}`;
      waiter.reject(new ConnectionError(this.address, reason));
      this.#fail(reason);
    }
  }

  #fail(reason: string): void {
    if (this.#error !== null) return;
    this.#error = new ConnectionError(this.address, reason);
    this.#socket.close();
    for (const waiter of this.#waiters.values()) {
      clearTimeout(waiter.timer);
      waiter.reject(this.#error);
    }
    this.#waiters.clear();
  }
}
