/**
 * The HTTP fast path of one shard. It serves simple produce and read requests in order, directly
 * from the shard's sockets. At the first other request, the connection and its unprocessed input
 * move permanently to Fastify on the main thread. Every response must match what Fastify would have
 * sent. Shard thread.
 */
import { assert } from '../../../base/assert.js';
import { readRequestHead } from './request-head.js';
import {
  HTTP_BODY_BYTES_MAX,
  HTTP_FAST_PATH_BODY_BYTES_MAX,
  HTTP_HEADERS_MS_MAX,
  HTTP_IDLE_MS_MAX,
  HTTP_STREAM_STALL_MS_MAX,
} from '../../../base/limits.js';
import type { PartitionKey } from '../../../base/partition-key.js';
import type { MonotonicMs } from '../../../base/units.js';
import { choosePartition } from '../handlers/produce/choose-partition.js';
import type { ConnectionId } from '../../../native/sockets.js';
import { FastConnection } from './fast-connection.js';
import { FastLogins } from './fast-logins.js';
import { serveProduce } from './fast-produce.js';
import { serveProduceMany } from './fast-produce-many.js';
import { type FastRequest, fastRequestOf } from './fast-request.js';
import { FastRead, type FastReadOptions } from './fast-read.js';
import { FastStream } from './fast-stream.js';
import type { ParsedHead } from './head-cache.js';
import type { ShardService } from '../../../service/service.js';
import type { ShardFrontEnd, ShardHost } from '../../front-end.js';
import { originPolicies } from '../../origin-policy.js';

/** Poll interval for a connection with unsent responses. */
const POLL_MS = 5;
/** Reading pauses when this much input is buffered behind a running task. */
const UNREAD_BYTES_MAX = 64 << 10;
/** The next read request waits while this much output is unsent. */
const UNSENT_BYTES_MAX = 256 << 10;

/** `whole` is the complete request, head and body. */
type ParsedRequest = ParsedHead & { readonly body: Buffer; readonly whole: Buffer };

/** The partition is chosen per record. */
const BY_BODY = 'by-body';
type Destination = PartitionKey | typeof BY_BODY;

export class FastPathListener implements ShardFrontEnd {
  readonly #host: ShardHost;
  readonly #originPolicyOf: ReturnType<typeof originPolicies>;
  readonly #logins: FastLogins;
  readonly #connections = new Map<ConnectionId, FastConnection>();

  constructor(host: ShardHost) {
    this.#host = host;
    this.#logins = new FastLogins(host, {
      resume: (connection) => this.#resume(connection),
      fallBack: (connection) => this.#fallBack(connection),
    });
    this.#originPolicyOf = originPolicies(host.config);
  }

  accept(id: ConnectionId, service: ShardService): void {
    const { sockets } = this.#host;
    sockets.setRaw(id);
    sockets.setHalfOpen(id);
    const connection = new FastConnection(id, sockets, service, this.#nowMs());
    this.#logins.accept(connection, this.#connections.size);
    this.#connections.set(id, connection);
  }

  /** `bytes` is valid until the end of this event loop iteration. */
  onData(id: ConnectionId, bytes: Buffer, start: number, length: number): void {
    const connection = this.#connections.get(id);
    if (connection === undefined || connection.hasFinalRequest) return;
    connection.activeMs = this.#nowMs();
    const { isFallingBack: isLeaving, isHeld, task, unread } = connection;
    if (!isLeaving && !isHeld && task === null && unread === null) {
      this.#read(connection, bytes, start, start + length);
      return;
    }
    connection.keep(bytes.subarray(start, start + length));
    if (isLeaving || connection.unreadBytes < connection.neededBytes) return;
    if (task === null && !isHeld) this.#resume(connection);
    else if (connection.unreadBytes > UNREAD_BYTES_MAX) this.#host.sockets.pauseReading(id);
  }

  /** The client has half-closed. Sends the pending responses, then closes the connection. */
  onReadEnded(id: ConnectionId): void {
    const connection = this.#connections.get(id);
    if (connection === undefined) return;
    // Node's server reports the error for an incomplete request.
    if (connection.unread !== null && connection.task === null) this.#fallBack(connection);
    // A half-close is indistinguishable from a disconnect, so an endless stream must stop.
    else if (connection.task?.isEndless === true) this.#host.sockets.close(id);
    else connection.closeWhenFlushed();
  }

  onClosed(id: ConnectionId): void {
    const connection = this.#connections.get(id);
    if (connection === undefined) return;
    this.#connections.delete(id);
    this.#logins.release(connection);
    connection.isDisconnected = true;
    connection.permit.release();
    connection.task?.end();
  }

  /** Called when the socket layer has sent its queued output. */
  onDrained(id: ConnectionId): void {
    this.#connections.get(id)?.task?.pump();
  }

  abort(id: ConnectionId): void {
    this.#connections.get(id)?.abort();
  }

  /** Enforces the stall, idle and incomplete request timeouts. Call periodically. */
  tick(): void {
    const nowMs = this.#nowMs();
    for (const connection of this.#connections.values()) {
      connection.service.boundary.run(() => this.#check(connection, nowMs));
    }
  }

  #check(connection: FastConnection, nowMs: MonotonicMs): void {
    // A queue that was never half full emits no drain event.
    connection.task?.pump();
    const isStalled = connection.isStalled(nowMs, HTTP_STREAM_STALL_MS_MAX);
    const isWorkedOn = connection.isFallingBack || connection.isHeld || connection.task !== null;
    const isUnfinished = connection.unread !== null && !isWorkedOn;
    const idleMs = nowMs - connection.activeMs;
    const isLate = isUnfinished && idleMs > HTTP_HEADERS_MS_MAX;
    const isIdle = connection.isIdle && idleMs > HTTP_IDLE_MS_MAX;
    const isRevoked = this.#logins.hasEnded(connection) || connection.hasRevokedStream();
    if (isStalled || isIdle || isRevoked) this.#host.sockets.close(connection.id);
    // Node's server reports the timeout of an incomplete request.
    else if (isLate) this.#fallBack(connection);
  }

  /** Stops reading. Requests in progress still get their responses. */
  stop(): void {
    for (const id of this.#connections.keys()) this.#host.sockets.pauseReading(id);
  }

  #nowMs(): MonotonicMs {
    return this.#host.clock.monotonicMs();
  }

  #read(connection: FastConnection, bytes: Buffer, start: number, end: number): void {
    let at = Math.min(start + connection.discardBytes, end);
    connection.discardBytes -= at - start;
    while (at < end && this.#connections.has(connection.id)) {
      const parsed = this.#parseHead(connection, bytes, at, end);
      if (parsed === 'incomplete') break;
      if (parsed !== null && !this.#logins.authenticate(connection, parsed.head)) break;
      const group = parsed === null ? null : this.#destinationOf(connection, parsed.request);
      if (parsed === null || group === null) {
        this.#fallBackWith(connection, bytes.subarray(at, end));
        return;
      }
      const { head, request } = parsed;
      if (this.#mustWait(connection, request)) break;
      const bodyStart = at + head.headBytes;
      const bodyEnd = bodyStart + head.contentLength;
      if (bodyEnd > end) {
        connection.neededBytes = bodyEnd - at;
        break;
      }
      const body = bytes.subarray(bodyStart, bodyEnd);
      const complete = { head, request, body, whole: bytes.subarray(at, bodyEnd) };
      if (!this.#serve(connection, group, complete)) {
        this.#fallBackWith(connection, bytes.subarray(at, end));
        return;
      }
      if (!head.isKeepAlive) {
        connection.hasFinalRequest = true;
        return;
      }
      at = bodyEnd;
      if (connection.task !== null) break;
    }
    if (at < end) connection.keep(bytes.subarray(at, end));
    if (connection.unreadBytes > HTTP_BODY_BYTES_MAX) this.#fallBack(connection);
  }

  /** Parses a request head. Returns null if Fastify must handle the request. */
  #parseHead(
    { headCache, service, login }: FastConnection,
    bytes: Buffer,
    start: number,
    end: number,
  ): ParsedHead | 'incomplete' | null {
    const cached = headCache.find(bytes, start, end);
    if (cached !== null) return cached;
    const head = readRequestHead(bytes, start, end);
    if (head === 'incomplete') return head;
    if (head === 'other') return null;
    if (!this.#originPolicyOf(service.session.listener).isAllowedHost(head.host)) return null;
    if (head.authorization !== null && login === null) return null;
    const request = fastRequestOf(head);
    if (request === null) return null;
    if (head.contentLength > HTTP_FAST_PATH_BODY_BYTES_MAX) return null;
    const parsed = { head, request };
    headCache.store(bytes, start, parsed);
    return parsed;
  }

  /** Returns false if Fastify must handle the request. */
  #serve(connection: FastConnection, group: Destination, complete: ParsedRequest): boolean {
    const { counters } = this.#host;
    const { head, request, body } = complete;
    // Fastify delays or refuses a client that is over its quota. A stream paces itself.
    const { quota } = connection.service;
    const direction = request.kind === 'read' ? 'fetch' : 'produce';
    if (request.kind !== 'stream' && quota.throttleMs(direction) > 0) return false;
    if (!connection.permit.renew(quota)) return false;
    if (request.kind === 'produce-many') {
      return serveProduceMany(counters, connection, head, request, body);
    }
    assert(group !== BY_BODY, 'the request names its partition', { kind: request.kind });
    if (request.kind === 'produce') {
      serveProduce(counters, connection, group, head, request, body);
      return true;
    }
    const onEnd = (): void => this.#endTask(connection);
    const task = { context: connection.service, counters, connection, group, head, onEnd };
    if (request.kind === 'read') return this.#startRead({ request, ...task }, complete);
    const stream = new FastStream({ request, ...task });
    connection.task = stream;
    connection.noteStream(request.topic);
    stream.start();
    return true;
  }

  /** Returns false if Fastify must handle the request. */
  #startRead(
    task: Omit<FastReadOptions, 'onFallback' | 'readAt'>,
    { whole }: ParsedRequest,
  ): boolean {
    const { connection } = task;
    const copy = Buffer.from(whole);
    const onFallback = (): void => {
      connection.task = null;
      connection.putBack(copy);
      this.#fallBack(connection);
    };
    const read = new FastRead({ onFallback, readAt: this.#host.readAt, ...task });
    connection.task = read;
    if (read.start()) return true;
    connection.task = null;
    return false;
  }

  #endTask(connection: FastConnection): void {
    connection.task = null;
    this.#host.sockets.resumeReading(connection.id);
    // Deferred, so that the task's response precedes those of the buffered requests.
    connection.service.clock.soon(() => this.#resume(connection));
  }

  /**
   * A task writes directly to the socket, so it must wait for all earlier responses. A read also
   * waits while the client has too much unread output.
   */
  #mustWait(connection: FastConnection, { kind }: FastRequest): boolean {
    const { sockets } = this.#host;
    if (kind === 'produce' || kind === 'produce-many') return false;
    const resume = (): void => this.#resume(connection);
    if (connection.responses.size > 0) connection.onQueueEmpty = resume;
    else if (kind === 'stream' || sockets.outboundBytes(connection.id) < UNSENT_BYTES_MAX) {
      return false;
    } else connection.service.clock.after(POLL_MS, resume);
    connection.isHeld = true;
    return true;
  }

  /** Returns null if this shard cannot serve the request. */
  #destinationOf({ service }: FastConnection, request: FastRequest): Destination | null {
    const isWrite = request.kind === 'produce' || request.kind === 'produce-many';
    // Fastify logs and reports a denial, so it looks the same for a topic that does not exist.
    if (!service.access.allows(isWrite ? 'WRITE' : 'READ', 'TOPIC', request.topic)) return null;
    if (request.kind === 'produce-many') return BY_BODY;
    const group = choosePartition(service, request, isWrite);
    // A shard cannot send from the segment files of another shard.
    const mayServe = group === null || request.kind === 'produce' || service.isOnThisShard(group);
    return mayServe ? group : null;
  }

  /** Processes buffered input. */
  #resume(connection: FastConnection): void {
    const isOver = connection.isClosing || connection.isFallingBack;
    if (!this.#connections.has(connection.id) || isOver || connection.isVerifying) return;
    // Another task has started since this call was scheduled. It resumes the input when it ends.
    if (connection.task !== null) return;
    if (connection.isHeld) this.#host.sockets.resumeReading(connection.id);
    connection.isHeld = false;
    const unread = connection.takeUnread();
    if (unread.length > 0) this.#read(connection, unread, 0, unread.length);
  }

  #fallBackWith(connection: FastConnection, unread: Buffer): void {
    connection.keep(unread);
    this.#fallBack(connection);
  }

  #fallBack(connection: FastConnection): void {
    connection.isFallingBack = true;
    this.#host.sockets.pauseReading(connection.id);
    this.#tryFallBack(connection);
  }

  /** Waits for the pending responses, because Fastify cannot order its own behind them. */
  #tryFallBack(connection: FastConnection): void {
    if (!this.#connections.has(connection.id)) return;
    if (connection.responses.size > 0)
      connection.onQueueEmpty = () => this.#tryFallBack(connection);
    else if (connection.isFlushed) this.#detach(connection);
    else connection.service.clock.after(POLL_MS, () => this.#tryFallBack(connection));
  }

  #detach(connection: FastConnection): void {
    const { id } = connection;
    const session = this.#logins.release(connection);
    connection.permit.release();
    if (this.#host.moveToMain(id, session, connection.takeUnread())) this.#connections.delete(id);
  }
}
