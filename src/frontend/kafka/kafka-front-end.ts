/**
 * The Kafka front end of one shard: decodes requests, calls handlers and sends responses in order.
 * Invalid input causes an error code, or a closed connection and one log line, never a crash.
 * Memory grows with the bytes received, not with the lengths that a client declares.
 */
import { assert } from '../../base/assert.js';
import {
  CLIENT_OUTBOUND_BYTES_MAX,
  CLIENT_REQUESTS_MAX,
  shardConnectionsMax,
} from '../../base/limits.js';
import type { MonotonicMs } from '../../base/units.js';
import { advertisedVersions } from './handlers/cluster/api-versions.js';
import { kafkaCode } from './handlers/error-code.js';
import { produceOne, singleResponse } from './handlers/data/produce.js';
import { HANDLERS } from './handlers/registry.js';
import { type ConnectionId, TLS_ON_PLAINTEXT } from '../../native/sockets.js';
import { rateLimitedWarning, type Warn } from '../../observability/rate-limited-warning.js';
import { REFUSALS } from '../../observability/shard-counters.js';
import { apiIndex } from '../../protocol/kafka/api-keys.js';
import { decodeMessage } from '../../protocol/kafka/decode.js';
import { encodeResponse } from '../../protocol/kafka/frame.js';
import { type RequestHead, readRequestHeader } from '../../protocol/kafka/header.js';
import { apiVersionsApi } from '../../protocol/kafka/messages/api-versions.js';
import { fetchApi } from '../../protocol/kafka/messages/fetch.js';
import { findCoordinatorApi } from '../../protocol/kafka/messages/find-coordinator.js';
import { metadataApi } from '../../protocol/kafka/messages/metadata.js';
import { type ProduceRequest, produceApi } from '../../protocol/kafka/messages/produce.js';
import { shareFetchApi } from '../../protocol/kafka/messages/share-fetch.js';
import { CodecError } from '../../protocol/kafka/reader.js';
import { type RepeatedBatch, RepeatedProduce } from '../../protocol/kafka/repeated-produce.js';
import type { Api } from '../../protocol/kafka/schema.js';
import type { Encoded } from '../../protocol/kafka/writer.js';
import { ResponseQueue } from '../response-queue.js';
import { RequestOrder } from './request-order.js';
import { type FileRange, CloseConnection, type RequestInfo } from './handler.js';
import type { ShardService } from '../../service/service.js';
import type { ShardFrontEnd, ShardHost } from '../front-end.js';
import { FetchSessions } from './handlers/data/fetch-sessions.js';
import { ShareSessions } from './handlers/share/share-sessions.js';
import { PendingLogins } from '../pending-logins.js';
import { LOGIN_BYTES_MAX, SaslConnection } from './sasl-connection.js';
import { ConnectionPermit } from '../../service/quota/connection-quota.js';

type Connection = {
  readonly id: ConnectionId;
  /** Replaced at the login. */
  service: ShardService;
  /** Null on a listener without SASL. */
  sasl: SaslConnection | null;
  readonly queue: ResponseQueue<Encoded>;
  readonly order: RequestOrder;
  readonly permit: ConnectionPermit;
  /** See {@link RequestInfo} for both sets of callbacks. */
  readonly onDisconnect: Set<() => void>;
  readonly onUrgentRequest: Set<() => void>;
  /** Requests that were read but cannot start yet. Reading is paused while there are any. */
  readonly waiting: Buffer[];
  /** Prevents a synchronous response from re-entering the loop that drains `waiting`. */
  isAdvancing: boolean;
  /** Size of the requests in progress, except Produce. */
  requestBytes: number;
  /** Size of the Produce requests in progress, whose batches may wait in memory for validation. */
  produceBytes: number;
  /** Size of the responses that are queued behind an earlier one. */
  responseBytes: number;
  /** At least the socket's unsent bytes. Only a large value is checked with the socket. */
  outboundBytesMax: number;
  lastRequestMs: MonotonicMs;
  /** The last fully decoded Produce. The next one usually has the same header and topic. */
  repeated: RepeatedProduce | null;
  /** The client id of `repeated`. */
  producerClientId: string | null;
};

const PRODUCE_INDEX = apiIndex(produceApi);
/**
 * A client sends these after losing a leader or coordinator, so its pending Fetch completes early.
 * Behind a long poll the response would be stale: librdkafka then looks for the coordinator for
 * half a minute, or returns to a dead leader and, before 2.1, stays with it.
 */
const URGENT_APIS: ReadonlySet<number> = new Set([findCoordinatorApi.key, metadataApi.key]);
/** Limit on a connection's concurrent requests. A single request may be larger. */
const REQUEST_BYTES_MAX = 4 << 20;
/** Above this, a producer is slowed down by TCP instead of overflowing the codec queue. */
const PRODUCE_BYTES_MAX = 16 << 20;
/** Interval for rechecking a connection that is throttled, or whose outbound queue is full. */
const CONGESTED_MS = 10;
/** After this time a connection counts against its quota, even if it has not sent a client id. */
const SILENT_MS = 1_000;

export class KafkaFrontEnd implements ShardFrontEnd {
  readonly #host: ShardHost;
  readonly #warnOfTls: Warn;
  readonly #fetchSessions: FetchSessions;
  readonly #shareSessions = new ShareSessions();
  readonly #pendingLogins: PendingLogins<Connection>;
  readonly #connections = new Map<ConnectionId, Connection>();
  /** Connections whose clients read responses too slowly, or are throttled. */
  readonly #congested = new Set<Connection>();

  constructor(host: ShardHost) {
    const { settings } = host.config.cluster;
    const connectionsMax = shardConnectionsMax(settings['max.connections'], settings['num.shards']);
    this.#host = host;
    this.#warnOfTls = rateLimitedWarning(host.logger, host.clock, 'client connection refused');
    this.#pendingLogins = new PendingLogins(connectionsMax, (one) => this.#close(one));
    this.#fetchSessions = new FetchSessions(host.clock);
  }

  accept(id: ConnectionId, service: ShardService): void {
    const { sockets, config } = this.#host;
    sockets.setFrameBytesMax(id, config.cluster.settings['socket.request.max.bytes']);
    sockets.setFrameDeadlineMs(id, config.cluster.settings['socket.frame.timeout.ms']);
    const connection: Connection = {
      id,
      service,
      sasl: null,
      queue: new ResponseQueue((encoded) => this.#send(connection, encoded)),
      order: new RequestOrder(),
      permit: new ConnectionPermit(),
      onDisconnect: new Set(),
      onUrgentRequest: new Set(),
      waiting: [],
      isAdvancing: false,
      requestBytes: 0,
      produceBytes: 0,
      responseBytes: 0,
      outboundBytesMax: 0,
      lastRequestMs: this.#nowMs(),
      repeated: null,
      producerClientId: null,
    };
    if (service.session.listener.sasl.length > 0) this.#requireSasl(connection);
    this.#connections.set(id, connection);
  }

  onData(id: ConnectionId, bytes: Buffer, start: number, length: number): void {
    const connection = this.#connections.get(id);
    if (connection === undefined || connection.sasl?.admit(length) === false) return;
    const { waiting } = connection;
    if (waiting.length === 0 && this.#mayBegin(connection, bytes, start, length)) {
      this.#begin(connection, bytes, start, start + length);
      return;
    }
    if (waiting.length === 0) this.#host.sockets.pauseReading(id);
    waiting.push(Buffer.from(bytes.subarray(start, start + length)));
  }

  onClosed(id: ConnectionId, reason: string): void {
    const connection = this.#connections.get(id);
    if (connection === undefined) return;
    this.#remove(connection);
    if (reason === 'peer closed' || reason === 'closed here' || reason === 'ECONNRESET') return;
    this.#warn(connection, 'client connection closed', reason);
  }

  /** Kafka has no error frame outside a response. */
  abort(id: ConnectionId): void {
    const connection = this.#connections.get(id);
    if (connection !== undefined) this.#close(connection);
  }

  /**
   * Stops reading. Pending requests still get their responses, and idle connections are closed so
   * that their clients fail over immediately.
   */
  stop(): void {
    const { sockets } = this.#host;
    for (const { id, queue } of this.#connections.values()) {
      if (queue.size === 0) sockets.close(id);
      else sockets.pauseReading(id);
    }
  }

  /** Closes idle connections, those of deleted users and those beyond a quota. */
  tick(): void {
    const { config, sockets } = this.#host;
    const silentBeforeMs = this.#nowMs() - SILENT_MS;
    for (const connection of this.#connections.values()) {
      connection.service.boundary.run(() => {
        if (connection.lastRequestMs < silentBeforeMs && !this.#renewPermit(connection)) return;
        connection.sasl?.closeIfRevoked();
      });
    }
    const idleMsMax = config.cluster.settings['connections.max.idle.ms'];
    if (idleMsMax === 0) return;
    const before = this.#nowMs() - idleMsMax;
    for (const { id, queue, lastRequestMs } of this.#connections.values()) {
      if (queue.size === 0 && lastRequestMs < before) sockets.close(id);
    }
  }

  #requireSasl(connection: Connection): void {
    const { id, service } = connection;
    const { sockets, config } = this.#host;
    const { settings } = config.cluster;
    sockets.setFrameBytesMax(id, LOGIN_BYTES_MAX);
    this.#pendingLogins.add(connection, service, this.#connections.size);
    connection.sasl = new SaslConnection({
      service,
      reauthMsMax: settings['connections.max.reauth.ms'],
      isOpen: () => this.#isOpen(connection),
      write: (bytes) => this.#write(connection, bytes),
      close: () => this.#close(connection),
      onReady: () => this.#advance(connection),
      onLogin: (principal) => {
        this.#pendingLogins.delete(connection);
        this.#host.onLogin(id);
        connection.service = service.withPrincipal(principal);
        sockets.setFrameBytesMax(id, settings['socket.request.max.bytes']);
      },
    });
  }

  #nowMs(): MonotonicMs {
    return this.#host.clock.monotonicMs();
  }

  /**
   * Bounds a connection's memory and preserves request order. A Fetch starts only when its response
   * is the next to be sent, so its file ranges never have to be read into memory.
   */
  #mayBegin(connection: Connection, bytes: Buffer, start: number, length: number): boolean {
    const { id, queue, order, requestBytes, responseBytes } = connection;
    // KIP-219: a throttled producer is muted, whether or not it honors the throttle time.
    const isMuted =
      connection.service.quota.throttleMs('produce') > 0 &&
      length >= 2 &&
      bytes.readInt16BE(start) === produceApi.key;
    const allowedBytes = CLIENT_OUTBOUND_BYTES_MAX - responseBytes;
    if (connection.outboundBytesMax > allowedBytes) {
      connection.outboundBytesMax = this.#host.sockets.outboundBytes(id);
    }
    if (isMuted || connection.outboundBytesMax > allowedBytes) {
      this.#markCongested(connection);
      return false;
    }
    if (connection.sasl?.mayBegin(bytes, start, start + length, queue.size === 0) === false)
      return false;
    if (queue.size === 0) return true;
    if (connection.produceBytes > PRODUCE_BYTES_MAX) return false;
    if (queue.size >= CLIENT_REQUESTS_MAX || requestBytes + length > REQUEST_BYTES_MAX)
      return false;
    if (length < 2) return true;
    const apiKey = bytes.readInt16BE(start);
    return apiKey !== fetchApi.key && apiKey !== shareFetchApi.key && order.mayBegin(apiKey);
  }

  #begin(connection: Connection, bytes: Buffer, start: number, end: number): void {
    if (connection.sasl?.intercept(bytes, start, end)) return;
    const { repeated } = connection;
    const batch = repeated?.find(bytes, start, end) ?? null;
    if (repeated !== null && batch !== null) {
      if (this.#admit(connection, connection.producerClientId))
        this.#produceRepeated(connection, repeated, bytes, batch);
      return;
    }
    try {
      this.#serve(connection, bytes, start, end);
    } catch (error) {
      if (!(error instanceof CodecError)) throw error;
      this.#refuse(connection, error.message);
    }
  }

  /** Selects the quotas of a request. Returns false if they closed the connection. */
  #admit(connection: Connection, clientId: string | null): boolean {
    connection.service.quota.setClientId(clientId ?? '');
    return this.#renewPermit(connection);
  }

  #renewPermit(connection: Connection): boolean {
    if (connection.permit.renew(connection.service.quota)) return true;
    this.#refuse(connection, 'the max_connections quota is exceeded');
    return false;
  }

  /** Starts as many waiting requests as the limits allow. */
  #advance(connection: Connection): void {
    const { id, waiting } = connection;
    if (waiting.length === 0 || connection.isAdvancing) return;
    connection.isAdvancing = true;
    while (this.#isOpen(connection)) {
      const [next] = waiting;
      if (next === undefined) {
        this.#host.sockets.resumeReading(id);
        break;
      }
      if (!this.#mayBegin(connection, next, 0, next.length)) break;
      waiting.shift();
      this.#begin(connection, next, 0, next.length);
    }
    connection.isAdvancing = false;
  }

  #markCongested(connection: Connection): void {
    const { clock } = this.#host;
    if (this.#congested.size === 0) clock.after(CONGESTED_MS, () => this.#retryCongested());
    this.#congested.add(connection);
  }

  #retryCongested(): void {
    const congested = [...this.#congested];
    this.#congested.clear();
    for (const connection of congested) {
      connection.service.boundary.run(() => this.#advance(connection));
    }
  }

  #isOpen(connection: Connection): boolean {
    return this.#connections.get(connection.id) === connection;
  }

  #serve(connection: Connection, bytes: Buffer, start: number, end: number): void {
    const head = readRequestHeader(bytes, start, end);
    const { api, apiVersion } = head;
    const handler = api === null ? undefined : HANDLERS.get(api.key);
    if (api === null || handler === undefined) {
      this.#refuse(connection, `unknown API key ${head.apiKey}`);
      return;
    }
    if (!head.isKnownVersion) {
      this.#rejectVersion(connection, head);
      return;
    }
    if (!this.#admit(connection, head.clientId)) return;
    const request = decodeMessage(api.request, apiVersion, bytes, head.bodyStart, end);
    if (api.key === produceApi.key) {
      const produce = request as unknown as ProduceRequest;
      connection.repeated = RepeatedProduce.of(bytes, start, end, apiVersion, produce);
      connection.producerClientId = head.clientId;
    }
    const { clientId } = head;
    const { service, onDisconnect, onUrgentRequest } = connection;
    const fetchSessions = this.#fetchSessions;
    const info: RequestInfo = {
      apiVersion,
      clientId,
      fetchSessions,
      shareSessions: this.#shareSessions,
      onDisconnect,
      onUrgentRequest,
    };
    const startMs = this.#nowMs();
    connection.lastRequestMs = startMs;
    const slot = connection.queue.reserve();
    const counter = api.key === produceApi.key ? 'produceBytes' : 'requestBytes';
    connection[counter] += end - start;
    connection.order.begin(api.key);
    if (URGENT_APIS.has(api.key)) for (const complete of [...onUrgentRequest]) complete();
    handler(service, request, info, (response) => {
      this.#host.counters.observe('kafkaRequests', apiIndex(api), this.#nowMs() - startMs);
      // The client may have disconnected in the meantime.
      if (!this.#isOpen(connection)) return;
      connection[counter] -= end - start;
      connection.order.end(api.key);
      this.#respond(connection, slot, api, head, response);
      this.#advance(connection);
    });
  }

  /** Shortcut for a Produce that matches the previous one: skips decoding and encoding. */
  #produceRepeated(
    connection: Connection,
    repeated: RepeatedProduce,
    bytes: Buffer,
    batch: RepeatedBatch,
  ): void {
    const { counters } = this.#host;
    const { service } = connection;
    const { topicName, apiVersion } = repeated;
    const { correlationId, partition, start, length } = batch;
    const startMs = this.#nowMs();
    connection.lastRequestMs = startMs;
    const slot = connection.queue.reserve();
    connection.produceBytes += length;
    connection.order.begin(produceApi.key);
    const data = { index: partition, records: { bytes, start, length } };
    produceOne(service, repeated, topicName, data, (outcome) => {
      counters.observe('kafkaRequests', PRODUCE_INDEX, this.#nowMs() - startMs);
      if (!this.#isOpen(connection)) return;
      connection.produceBytes -= length;
      connection.order.end(produceApi.key);
      if (outcome.error === null && service.quota.throttleMs('produce') === 0) {
        const ready = repeated.acknowledge(batch, outcome);
        if (connection.queue.isNext(slot)) {
          this.#write(connection, ready);
          connection.queue.fill(slot, null);
        } else {
          this.#fill(connection, slot, { chunks: [Buffer.from(ready)], totalLength: ready.length });
        }
      } else {
        const response = singleResponse(service, topicName, partition, outcome);
        this.#respond(connection, slot, produceApi, { apiVersion, correlationId }, response);
      }
      this.#advance(connection);
    });
  }

  #respond(
    connection: Connection,
    slot: number,
    api: Api,
    head: Pick<RequestHead, 'apiVersion' | 'correlationId'>,
    response: Parameters<typeof encodeResponse>[3] | CloseConnection | null,
  ): void {
    if (response instanceof CloseConnection) {
      this.#refuse(connection, response.reason);
      return;
    }
    if (response === null) {
      connection.queue.fill(slot, null);
      return;
    }
    try {
      const encoded = encodeResponse(api, head.apiVersion, head.correlationId, response);
      this.#fill(connection, slot, encoded);
    } catch (error) {
      // For example, a string from the request is too long to echo in the response.
      if (!(error instanceof CodecError)) throw error;
      this.#refuse(connection, `cannot encode the ${api.name} response: ${error.message}`);
    }
  }

  #fill(connection: Connection, slot: number, encoded: Encoded): void {
    const { queue } = connection;
    const hasRanges = encoded.chunks.some((chunk) => !(chunk instanceof Uint8Array));
    // A file range is valid only in the event loop iteration that produced it.
    assert(!hasRanges || queue.isNext(slot), 'file ranges are sent immediately');
    connection.responseBytes += encoded.totalLength;
    queue.fill(slot, encoded);
  }

  /** KIP-511: only ApiVersions responds to an unsupported version, using version 0. */
  #rejectVersion(connection: Connection, head: RequestHead): void {
    if (head.apiKey !== apiVersionsApi.key) {
      this.#refuse(connection, `version ${head.apiVersion} of ${head.api?.name} is not served`);
      return;
    }
    const apiKeys = advertisedVersions(connection.service.image().featureLevel);
    const body = { errorCode: kafkaCode('UNSUPPORTED_VERSION'), apiKeys };
    const encoded = encodeResponse(apiVersionsApi, 0, head.correlationId, body);
    this.#fill(connection, connection.queue.reserve(), encoded);
  }

  #refuse(connection: Connection, reason: string): void {
    this.#warn(connection, 'request refused', reason);
    this.#host.counters.add('refusals', REFUSALS.indexOf('kafka-request'));
    this.#close(connection);
  }

  /** Before the login it is an authentication failure, whose log lines are rate limited. */
  #warn({ service }: Connection, message: string, reason: string): void {
    const { session, authenticator } = service;
    const client = session.peer.host;
    if (reason === TLS_ON_PLAINTEXT) {
      this.#warnOfTls({ listener: session.listener.name, client, reason });
    } else if (session.principal === null)
      authenticator.record(session, { kind: 'failure', reason });
    else this.#host.logger.warn({ client, reason }, message);
  }

  #close(connection: Connection): void {
    this.#remove(connection);
    this.#host.sockets.close(connection.id);
  }

  #remove(connection: Connection): void {
    this.#connections.delete(connection.id);
    this.#congested.delete(connection);
    connection.permit.release();
    this.#pendingLogins.delete(connection);
    for (const callback of [...connection.onDisconnect]) callback();
  }

  #write(connection: Connection, bytes: Uint8Array): void {
    connection.outboundBytesMax += bytes.length;
    this.#host.sockets.write(connection.id, bytes);
  }

  #send(connection: Connection, { chunks, totalLength }: Encoded): void {
    const { id } = connection;
    const { sockets } = this.#host;
    connection.responseBytes -= totalLength;
    connection.outboundBytesMax += totalLength;
    for (const chunk of chunks) {
      if (chunk instanceof Uint8Array) {
        sockets.write(id, chunk);
      } else {
        const { fd, filePosition, readBuffered } = chunk.external as FileRange;
        const bytes = readBuffered();
        if (bytes !== null) sockets.write(id, bytes);
        else sockets.writeRange(id, fd, filePosition, chunk.length);
      }
    }
  }
}
