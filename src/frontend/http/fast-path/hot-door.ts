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
  HTTP_HOT_BODY_BYTES_MAX,
  HTTP_HEADERS_MS_MAX,
  HTTP_IDLE_MS_MAX,
  HTTP_STREAM_STALL_MS_MAX,
} from '../../../base/limits.js';
import type { GroupKey } from '../../../base/group.js';
import type { MonotonicMs } from '../../../base/units.js';
import { choosePartition } from '../handlers/produce/place-record.js';
import type { ConnectionId } from '../../../native/sockets.js';
import { HotConnection } from './hot-connection.js';
import { answerProduce } from './hot-produce.js';
import { answerMany } from './hot-produce-many.js';
import { type HotRequest, hotRequestOf } from './hot-request.js';
import { HotRead, type HotReadOptions } from './hot-read.js';
import { HotStream } from './hot-stream.js';
import type { UnderstoodHead } from './known-head.js';
import type { ShardService } from '../../../service/service.js';
import type { ShardFrontEnd, ShardHost } from '../../front-end.js';
import { type Visitors, visitorsOf } from '../visitors.js';

/** Poll interval for a connection with unsent responses. */
const LOOK_AGAIN_MS = 5;
/** Reading pauses when this much input is buffered behind a running task. */
const UNREAD_BYTES_MAX = 64 << 10;
/** The next read request waits while this much output is unsent. */
const ANSWERS_AHEAD_BYTES = 256 << 10;

/** `whole` is the complete request, head and body. */
type Hot = UnderstoodHead & { readonly body: Buffer; readonly whole: Buffer };

/** The partition is chosen per record. */
const BY_BODY = 'by-body';
type HotGroup = GroupKey | typeof BY_BODY;

export class HotDoor implements ShardFrontEnd {
  readonly #host: ShardHost;
  readonly #visitors: Visitors;
  readonly #connections = new Map<ConnectionId, HotConnection>();

  constructor(host: ShardHost) {
    this.#host = host;
    this.#visitors = visitorsOf(host.config);
  }

  accept(id: ConnectionId, service: ShardService): void {
    const { sockets } = this.#host;
    sockets.setRaw(id);
    sockets.setHalfOpen(id);
    this.#connections.set(id, new HotConnection(id, sockets, service, this.#nowMs()));
  }

  /** `bytes` is valid until the end of this event loop iteration. */
  onData(id: ConnectionId, bytes: Buffer, start: number, length: number): void {
    const connection = this.#connections.get(id);
    if (connection === undefined || connection.hasFinalRequest) return;
    connection.activeMs = this.#nowMs();
    const { isLeaving, isHeld, task, unread } = connection;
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
    if (connection.unread !== null && connection.task === null) this.#leave(connection);
    // A half-close is indistinguishable from a disconnect, so an endless stream must stop.
    else if (connection.task?.isEndless === true) this.#host.sockets.close(id);
    else connection.closeWhenQuiet();
  }

  onClosed(id: ConnectionId): void {
    const connection = this.#connections.get(id);
    if (connection === undefined) return;
    this.#connections.delete(id);
    connection.isGone = true;
    connection.task?.end();
  }

  /** Called when the socket layer has sent its queued output. */
  onDrained(id: ConnectionId): void {
    this.#connections.get(id)?.task?.pump();
  }

  /** Enforces the stall, idle and incomplete request timeouts. Call periodically. */
  tick(): void {
    const nowMs = this.#nowMs();
    for (const connection of this.#connections.values()) {
      // A queue that was never half full emits no drain event.
      connection.task?.pump();
      const isStalled = connection.isStalled(nowMs, HTTP_STREAM_STALL_MS_MAX);
      const isWorkedOn = connection.isLeaving || connection.isHeld || connection.task !== null;
      const isUnfinished = connection.unread !== null && !isWorkedOn;
      const quietMs = nowMs - connection.activeMs;
      const isLate = isUnfinished && quietMs > HTTP_HEADERS_MS_MAX;
      const isIdle = connection.isIdle && quietMs > HTTP_IDLE_MS_MAX;
      if (isStalled || isIdle) this.#host.sockets.close(connection.id);
      // Node's server reports the timeout of an incomplete request.
      else if (isLate) this.#leave(connection);
    }
  }

  /** Stops reading. Requests in progress still get their responses. */
  stop(): void {
    for (const id of this.#connections.keys()) this.#host.sockets.pauseReading(id);
  }

  #nowMs(): MonotonicMs {
    return this.#host.clock.monotonicMs();
  }

  #read(connection: HotConnection, bytes: Buffer, start: number, end: number): void {
    let at = start;
    while (at < end && this.#connections.has(connection.id)) {
      const understood = this.#understand(connection, bytes, at, end);
      if (understood === 'incomplete') break;
      const group = understood === null ? null : this.#groupOf(connection, understood.request);
      if (understood === null || group === null) {
        this.#leaveWith(connection, bytes.subarray(at, end));
        return;
      }
      const { head, request } = understood;
      if (this.#mustWait(connection, request)) break;
      const bodyStart = at + head.headBytes;
      const bodyEnd = bodyStart + head.contentLength;
      if (bodyEnd > end) {
        connection.neededBytes = bodyEnd - at;
        break;
      }
      const body = bytes.subarray(bodyStart, bodyEnd);
      const hot = { head, request, body, whole: bytes.subarray(at, bodyEnd) };
      if (!this.#serve(connection, group, hot)) {
        this.#leaveWith(connection, bytes.subarray(at, end));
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
    if (connection.unreadBytes > HTTP_BODY_BYTES_MAX) this.#leave(connection);
  }

  /** Parses a request head. Returns null if Fastify must handle the request. */
  #understand(
    { known }: HotConnection,
    bytes: Buffer,
    start: number,
    end: number,
  ): UnderstoodHead | 'incomplete' | null {
    const again = known.find(bytes, start, end);
    if (again !== null) return again;
    const head = readRequestHead(bytes, start, end);
    if (head === 'incomplete') return head;
    if (head === 'other' || !this.#visitors.isOwnHost(head.host)) return null;
    const request = hotRequestOf(head);
    if (request === null) return null;
    if (head.contentLength > HTTP_HOT_BODY_BYTES_MAX) return null;
    const understood = { head, request };
    known.note(bytes, start, understood);
    return understood;
  }

  /** Returns false if Fastify must handle the request. */
  #serve(connection: HotConnection, group: HotGroup, hot: Hot): boolean {
    const { counters } = this.#host;
    const { head, request, body } = hot;
    if (request.kind === 'produce-many') {
      return answerMany(counters, connection, head, request, body);
    }
    assert(group !== BY_BODY, 'the request names its partition', { kind: request.kind });
    if (request.kind === 'produce') {
      answerProduce(counters, connection, group, head, request, body);
      return true;
    }
    const onEnd = (): void => this.#endTask(connection);
    const task = { context: connection.service, counters, connection, group, head, onEnd };
    if (request.kind === 'read') return this.#startRead({ request, ...task }, hot);
    const stream = new HotStream({ request, ...task });
    connection.task = stream;
    stream.start();
    return true;
  }

  /** Returns false if Fastify must handle the request. */
  #startRead(task: Omit<HotReadOptions, 'onGivenBack'>, { whole }: Hot): boolean {
    const { connection } = task;
    const copy = Buffer.from(whole);
    const onGivenBack = (): void => {
      connection.task = null;
      connection.putBack(copy);
      this.#leave(connection);
    };
    const read = new HotRead({ onGivenBack, ...task });
    connection.task = read;
    if (read.start()) return true;
    connection.task = null;
    return false;
  }

  #endTask(connection: HotConnection): void {
    connection.task = null;
    this.#host.sockets.resumeReading(connection.id);
    // Deferred, so that the task's response precedes those of the buffered requests.
    setImmediate(() => this.#resume(connection));
  }

  /**
   * A task writes directly to the socket, so it must wait for all earlier responses. A read also
   * waits while the client has too much unread output.
   */
  #mustWait(connection: HotConnection, { kind }: HotRequest): boolean {
    const { sockets } = this.#host;
    if (kind === 'produce' || kind === 'produce-many') return false;
    const resume = (): void => this.#resume(connection);
    if (connection.answers.size > 0) connection.onQuiet = resume;
    else if (kind === 'stream' || sockets.outboundBytes(connection.id) < ANSWERS_AHEAD_BYTES) {
      return false;
    } else setTimeout(resume, LOOK_AGAIN_MS);
    connection.isHeld = true;
    return true;
  }

  /** Returns null if this shard cannot serve the request. */
  #groupOf({ service }: HotConnection, request: HotRequest): HotGroup | null {
    if (request.kind === 'produce-many') return BY_BODY;
    const group = choosePartition(service, request);
    // A shard cannot send from the segment files of another shard.
    const mayServe = group === null || request.kind === 'produce' || service.isOnThisShard(group);
    return mayServe ? group : null;
  }

  /** Processes buffered input. */
  #resume(connection: HotConnection): void {
    const isOver = connection.isClosing || connection.isLeaving;
    if (!this.#connections.has(connection.id) || isOver) return;
    // Another task has started since this call was scheduled. It resumes the input when it ends.
    if (connection.task !== null) return;
    if (connection.isHeld) this.#host.sockets.resumeReading(connection.id);
    connection.isHeld = false;
    const unread = connection.takeUnread();
    if (unread.length > 0) this.#read(connection, unread, 0, unread.length);
  }

  #leaveWith(connection: HotConnection, unread: Buffer): void {
    connection.keep(unread);
    this.#leave(connection);
  }

  #leave(connection: HotConnection): void {
    connection.isLeaving = true;
    this.#host.sockets.pauseReading(connection.id);
    this.#tryLeave(connection);
  }

  /** Waits for the pending responses, because Fastify cannot order its own behind them. */
  #tryLeave(connection: HotConnection): void {
    if (!this.#connections.has(connection.id)) return;
    if (connection.answers.size > 0) connection.onQuiet = () => this.#tryLeave(connection);
    else if (!connection.isQuiet) setTimeout(() => this.#tryLeave(connection), LOOK_AGAIN_MS);
    else this.#giveAway(connection);
  }

  #giveAway(connection: HotConnection): void {
    const { id } = connection;
    if (this.#host.moveToMain(id, connection.takeUnread())) this.#connections.delete(id);
  }
}
