/**
 * The Kafka door of one shard: frames in, handlers called, answers out in order. Promise: whatever
 * a client sends ends as an error code or as a closed connection with one log line, never as a
 * crash, and memory grows with bytes that arrived, not with bytes that were promised. Shard thread.
 */
import { assert } from '../../base/assert.js';
import { CLIENT_OUTBOUND_BYTES_MAX, CLIENT_REQUESTS_MAX } from '../../base/limits.js';
import type { MonotonicMs } from '../../base/units.js';
import { advertisedVersions } from './handlers/cluster/api-versions.js';
import { kafkaCode } from './handlers/error-code.js';
import { produceOne, refuseOne } from './handlers/data/produce.js';
import { HANDLERS } from './handlers/registry.js';
import type { ConnectionId } from '../../native/sockets.js';
import { REFUSALS } from '../../observability/shard-counters.js';
import { apiIndex, isServed } from '../../protocol/kafka/api-keys.js';
import { decodeMessage } from '../../protocol/kafka/decode.js';
import { encodeResponse } from '../../protocol/kafka/frame.js';
import { type RequestHead, readRequestHeader } from '../../protocol/kafka/header.js';
import { apiVersionsApi } from '../../protocol/kafka/messages/api-versions.js';
import { fetchApi } from '../../protocol/kafka/messages/fetch.js';
import { findCoordinatorApi } from '../../protocol/kafka/messages/find-coordinator.js';
import { metadataApi } from '../../protocol/kafka/messages/metadata.js';
import { type ProduceRequest, produceApi } from '../../protocol/kafka/messages/produce.js';
import { CodecError } from '../../protocol/kafka/reader.js';
import { type RepeatedBatch, RepeatedProduce } from '../../protocol/kafka/repeated-produce.js';
import type { Api } from '../../protocol/kafka/schema.js';
import type { Encoded } from '../../protocol/kafka/writer.js';
import { ResponseQueue } from '../response-queue.js';
import { RequestOrder } from './request-order.js';
import { type FileRange, HangUp, type RequestInfo } from './handler.js';
import type { ShardService } from '../../service/service.js';
import type { ShardFrontEnd, ShardHost } from '../front-end.js';
import { FetchSessions } from './handlers/data/fetch-sessions.js';

type Connection = {
  readonly id: ConnectionId;
  readonly service: ShardService;
  readonly queue: ResponseQueue<Encoded>;
  readonly order: RequestOrder;
  /** Who wants to know that this client has gone. */
  readonly onGone: Set<() => void>;
  /** Who would wait on while this client needs an answer. */
  readonly onHurry: Set<() => void>;
  /** Requests that were read but may not begin yet, in order; meanwhile no more is read. */
  readonly waiting: Buffer[];
  /** True while `waiting` is worked off: an answer within that loop must not begin another. */
  isAdvancing: boolean;
  /** Of requests that are worked on, except Produce. */
  requestBytes: number;
  /** Of unanswered Produce requests, whose batches may wait in memory for validation. */
  produceBytes: number;
  /** Of answers that wait for an earlier one. */
  answerBytes: number;
  lastRequestMs: MonotonicMs;
  /** The last Produce that was read whole: the next one most likely says the same again. */
  repeated: RepeatedProduce | null;
};

const PRODUCE_INDEX = apiIndex(produceApi);
/**
 * Who asks these lost somebody. Behind a long poll the answer would be out of date when it leaves:
 * librdkafka then runs after a coordinator for half a minute, or goes back to a leader that died
 * and, before 2.1, stays with it.
 */
const HURRIED: ReadonlySet<number> = new Set([findCoordinatorApi.key, metadataApi.key]);
/** Requests of one connection that are worked on at once have this many bytes, or are one. */
const REQUEST_BYTES_MAX = 4 << 20;
/** Above this, a producer is slowed down by TCP instead of overflowing the codec queue. */
const PRODUCE_BYTES_MAX = 16 << 20;
/** How soon a connection whose outbound queue was too long is looked at again. */
const CONGESTED_MS = 10;

export class KafkaGateway implements ShardFrontEnd {
  readonly #host: ShardHost;
  readonly #fetchSessions: FetchSessions;
  readonly #connections = new Map<ConnectionId, Connection>();
  /** Connections whose client takes its answers too slowly for what it asks. */
  readonly #congested = new Set<Connection>();

  constructor(host: ShardHost) {
    this.#host = host;
    this.#fetchSessions = new FetchSessions(host.clock);
  }

  accept(id: ConnectionId, service: ShardService): void {
    const { sockets, config } = this.#host;
    sockets.setFrameBytesMax(id, config.cluster.settings['socket.request.max.bytes']);
    sockets.setFrameDeadlineMs(id, config.cluster.settings['socket.frame.timeout.ms']);
    const connection: Connection = {
      id,
      service,
      queue: new ResponseQueue((answer) => this.#send(connection, answer)),
      order: new RequestOrder(),
      onGone: new Set(),
      onHurry: new Set(),
      waiting: [],
      isAdvancing: false,
      requestBytes: 0,
      produceBytes: 0,
      answerBytes: 0,
      lastRequestMs: this.#nowMs(),
      repeated: null,
    };
    this.#connections.set(id, connection);
  }

  onData(id: ConnectionId, bytes: Buffer, start: number, length: number): void {
    const connection = this.#connections.get(id);
    if (connection === undefined) return;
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
    this.#forget(connection);
    if (reason === 'peer closed' || reason === 'closed here' || reason === 'ECONNRESET') return;
    this.#host.logger.warn(
      { client: connection.service.session.peer.host, reason },
      'client connection closed',
    );
  }

  /**
   * Takes nothing more from any client. Who waits for an answer still gets it; the others are to
   * notice at once that they must go elsewhere.
   */
  stop(): void {
    const { sockets } = this.#host;
    for (const { id, queue } of this.#connections.values()) {
      if (queue.size === 0) sockets.close(id);
      else sockets.pauseReading(id);
    }
  }

  /** Closes connections without a request for too long; call now and then. */
  tick(): void {
    const { config, sockets } = this.#host;
    const idleMsMax = config.cluster.settings['connections.max.idle.ms'];
    if (idleMsMax === 0) return;
    const before = this.#nowMs() - idleMsMax;
    for (const { id, queue, lastRequestMs } of this.#connections.values()) {
      if (queue.size === 0 && lastRequestMs < before) sockets.close(id);
    }
  }

  #nowMs(): MonotonicMs {
    return this.#host.clock.monotonicMs();
  }

  /**
   * Bounds what one client can make us hold, keeps its requests in their order, and lets a Fetch
   * begin only when its answer is the next to leave: then it waits for nobody, and file ranges need
   * not be read into memory.
   */
  #mayBegin(connection: Connection, bytes: Buffer, start: number, length: number): boolean {
    const { id, queue, order, requestBytes, answerBytes } = connection;
    if (this.#host.sockets.outboundBytes(id) + answerBytes > CLIENT_OUTBOUND_BYTES_MAX) {
      this.#noteCongested(connection);
      return false;
    }
    if (queue.size === 0) return true;
    if (connection.produceBytes > PRODUCE_BYTES_MAX) return false;
    if (queue.size >= CLIENT_REQUESTS_MAX || requestBytes + length > REQUEST_BYTES_MAX)
      return false;
    if (length < 2) return true;
    const apiKey = bytes.readInt16BE(start);
    return apiKey !== fetchApi.key && order.mayBegin(apiKey);
  }

  #begin(connection: Connection, bytes: Buffer, start: number, end: number): void {
    const { repeated } = connection;
    const batch = repeated?.find(bytes, start, end) ?? null;
    if (repeated !== null && batch !== null) {
      this.#produceAgain(connection, repeated, bytes, batch);
      return;
    }
    try {
      this.#serve(connection, bytes, start, end);
    } catch (error) {
      if (!(error instanceof CodecError)) throw error;
      this.#refuse(connection, error.message);
    }
  }

  /** Begins what had to wait, as far as it may now. */
  #advance(connection: Connection): void {
    const { id, waiting } = connection;
    if (waiting.length === 0 || connection.isAdvancing) return;
    connection.isAdvancing = true;
    while (this.#isThere(connection)) {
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

  #noteCongested(connection: Connection): void {
    const { clock } = this.#host;
    if (this.#congested.size === 0) clock.after(CONGESTED_MS, () => this.#lookAtCongested());
    this.#congested.add(connection);
  }

  #lookAtCongested(): void {
    const congested = [...this.#congested];
    this.#congested.clear();
    for (const connection of congested) this.#advance(connection);
  }

  #isThere(connection: Connection): boolean {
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
    if (!head.isKnownVersion || !isServed(api, apiVersion)) {
      this.#answerUnknownVersion(connection, head);
      return;
    }
    const request = decodeMessage(api.request, apiVersion, bytes, head.bodyStart, end);
    if (api.key === produceApi.key) {
      const produce = request as unknown as ProduceRequest;
      connection.repeated = RepeatedProduce.of(bytes, start, end, apiVersion, produce);
    }
    const { clientId } = head;
    const { service, onGone, onHurry } = connection;
    const fetchSessions = this.#fetchSessions;
    const info: RequestInfo = { apiVersion, clientId, fetchSessions, onGone, onHurry };
    const startMs = this.#nowMs();
    connection.lastRequestMs = startMs;
    const slot = connection.queue.reserve();
    const counter = api.key === produceApi.key ? 'produceBytes' : 'requestBytes';
    connection[counter] += end - start;
    connection.order.begin(api.key);
    if (HURRIED.has(api.key)) for (const hurry of [...onHurry]) hurry();
    handler(service, request, info, (response) => {
      this.#host.counters.observe('kafkaRequests', apiIndex(api), this.#nowMs() - startMs);
      // The client may have gone meanwhile; its id could belong to nobody now.
      if (!this.#isThere(connection)) return;
      connection[counter] -= end - start;
      connection.order.end(api.key);
      this.#respond(connection, slot, api, head, response);
      this.#advance(connection);
    });
  }

  /** What {@link #serve} does, without reading again what was read before. */
  #produceAgain(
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
      if (!this.#isThere(connection)) return;
      connection.produceBytes -= length;
      connection.order.end(produceApi.key);
      if (outcome.error === null) {
        const ready = repeated.acknowledge(batch, outcome);
        const answer = connection.queue.isNext(slot) ? ready : Buffer.from(ready);
        this.#fill(connection, slot, { chunks: [answer], totalLength: answer.length });
      } else {
        const answer = refuseOne(service, topicName, partition, outcome);
        this.#respond(connection, slot, produceApi, { apiVersion, correlationId }, answer);
      }
      this.#advance(connection);
    });
  }

  #respond(
    connection: Connection,
    slot: number,
    api: Api,
    head: Pick<RequestHead, 'apiVersion' | 'correlationId'>,
    response: Parameters<typeof encodeResponse>[3] | HangUp | null,
  ): void {
    if (response instanceof HangUp) {
      this.#refuse(connection, response.reason);
      return;
    }
    if (response === null) {
      connection.queue.fill(slot, null);
      return;
    }
    try {
      const answer = encodeResponse(api, head.apiVersion, head.correlationId, response);
      this.#fill(connection, slot, answer);
    } catch (error) {
      // Something of the client's own is too long to be told back, for one.
      if (!(error instanceof CodecError)) throw error;
      this.#refuse(connection, `no answer to ${api.name}: ${error.message}`);
    }
  }

  #fill(connection: Connection, slot: number, answer: Encoded): void {
    const { queue } = connection;
    const hasRanges = answer.chunks.some((chunk) => !(chunk instanceof Uint8Array));
    // A range is only good in the turn it was found in.
    assert(!hasRanges || queue.isNext(slot), 'file ranges leave at once');
    connection.answerBytes += answer.totalLength;
    queue.fill(slot, answer);
  }

  /** KIP-511: only ApiVersions has an answer for a version we do not know, in its version 0. */
  #answerUnknownVersion(connection: Connection, head: RequestHead): void {
    if (head.apiKey !== apiVersionsApi.key) {
      this.#refuse(connection, `version ${head.apiVersion} of ${head.api?.name} is not served`);
      return;
    }
    const body = { errorCode: kafkaCode('UNSUPPORTED_VERSION'), apiKeys: advertisedVersions() };
    const answer = encodeResponse(apiVersionsApi, 0, head.correlationId, body);
    this.#fill(connection, connection.queue.reserve(), answer);
  }

  #refuse(connection: Connection, reason: string): void {
    this.#host.logger.warn(
      { client: connection.service.session.peer.host, reason },
      'request refused',
    );
    this.#host.counters.add('refusals', REFUSALS.indexOf('kafka-request'));
    this.#forget(connection);
    this.#host.sockets.close(connection.id);
  }

  #forget(connection: Connection): void {
    this.#connections.delete(connection.id);
    this.#congested.delete(connection);
    for (const tell of [...connection.onGone]) tell();
  }

  #send(connection: Connection, { chunks, totalLength }: Encoded): void {
    const { id } = connection;
    const { sockets } = this.#host;
    connection.answerBytes -= totalLength;
    for (const chunk of chunks) {
      if (chunk instanceof Uint8Array) {
        sockets.write(id, chunk);
      } else {
        const { fd, filePosition, readWaiting } = chunk.external as FileRange;
        const bytes = readWaiting();
        if (bytes !== null) sockets.write(id, bytes);
        else sockets.writeRange(id, fd, filePosition, chunk.length);
      }
    }
  }
}
