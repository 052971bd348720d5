/**
 * The HTTP door of one shard. Requests that are hot and plain are answered here, from the shard's
 * own sockets, in the order in which they came; at the first other one the connection goes to the
 * framework on the main thread, with every byte that was not worked on, and does not come back.
 * Promise: nothing is answered here that the framework would have answered otherwise. Shard thread.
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

/** How soon a connection whose answers are not sent yet is looked at again. */
const LOOK_AGAIN_MS = 5;
/** What a client may send while a task runs before it is no longer read. */
const UNREAD_BYTES_MAX = 64 << 10;
/** Answers with records that a client may leave waiting before it gets another one. */
const ANSWERS_AHEAD_BYTES = 256 << 10;

/** `whole` are all bytes of the request. */
type Hot = UnderstoodHead & { readonly body: Buffer; readonly whole: Buffer };

/** Each record says which partition it is for. */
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

  /** Whatever arrived; good until the turn is over. */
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

  /** The client has said all it wants to: it is answered, then the connection ends. */
  onReadEnded(id: ConnectionId): void {
    const connection = this.#connections.get(id);
    if (connection === undefined) return;
    // Half a request is the framework's to refuse.
    if (connection.unread !== null && connection.task === null) this.#leave(connection);
    // Nobody can tell a client that only listens from one that has gone.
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

  /** The socket layer has sent what waited. */
  onDrained(id: ConnectionId): void {
    this.#connections.get(id)?.task?.pump();
  }

  /** Ends what stands still, and lets go of who waits to leave; call now and then. */
  tick(): void {
    const nowMs = this.#nowMs();
    for (const connection of this.#connections.values()) {
      // A queue that was never half full drains unheard.
      connection.task?.pump();
      const isStalled = connection.isStalled(nowMs, HTTP_STREAM_STALL_MS_MAX);
      const isWorkedOn = connection.isLeaving || connection.isHeld || connection.task !== null;
      const isUnfinished = connection.unread !== null && !isWorkedOn;
      const quietMs = nowMs - connection.activeMs;
      const isLate = isUnfinished && quietMs > HTTP_HEADERS_MS_MAX;
      const isIdle = connection.isIdle && quietMs > HTTP_IDLE_MS_MAX;
      if (isStalled || isIdle) this.#host.sockets.close(connection.id);
      // The framework knows what to say to half a request.
      else if (isLate) this.#leave(connection);
    }
  }

  /** Stops reading: what is being worked on is still answered. */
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

  /** Null: the framework's. */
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

  /** False: the body says that it is not for here. */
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

  /** False: it is the framework's after all. */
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
    // Its answer comes before those of what has waited.
    setImmediate(() => this.#resume(connection));
  }

  /**
   * A task writes to the socket itself, so that everything before it is to be answered first; and
   * who asks for more than it takes is to take it first.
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

  /** Null: not for here. */
  #groupOf({ service }: HotConnection, request: HotRequest): HotGroup | null {
    if (request.kind === 'produce-many') return BY_BODY;
    const group = choosePartition(service, request);
    // A file of another shard is not for this one's sockets.
    const mayServe = group === null || request.kind === 'produce' || service.isOnThisShard(group);
    return mayServe ? group : null;
  }

  /** Works on what had to wait. */
  #resume(connection: HotConnection): void {
    const isOver = connection.isClosing || connection.isLeaving;
    if (!this.#connections.has(connection.id) || isOver) return;
    // Another one has begun since this was asked for: its answer comes first, and so does its end.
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

  /** Answers come first: the framework would not know of them. */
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
