/** A client connection on the fast path: its buffered input and its ordered response queue. */
import type { MonotonicMs } from '../../../base/units.js';
import type { ConnectionId, Sockets } from '../../../native/sockets.js';
import { INTERNAL_ERROR_TEXT } from '../../../observability/error-boundary.js';
import { ResponseQueue } from '../../response-queue.js';
import { PROBLEM_TYPE, problemText } from '../problem-json.js';
import { HeadCache } from './head-cache.js';
import type { ShardService } from '../../../service/service.js';
import type { ConnectionLogin } from '../authentication/connection-login.js';
import { ConnectionPermit } from '../../../service/quota/connection-quota.js';

const EMPTY = Buffer.alloc(0);
const POLL_MS = 2;
/** The slower poll interval used while a task is running. */
const TASK_POLL_MS = 100;

/** String content must be ASCII. */
export type FastResponse = { readonly content: Buffer | string; readonly isLast: boolean };

/** A long-running request with exclusive use of the connection. */
export type ConnectionTask = {
  /** Whether it runs until the client disconnects. */
  readonly isEndless?: boolean;
  /** Called when the socket can accept more output. */
  pump(): void;
  /** Called when the client has disconnected. */
  end(): void;
};

export class FastConnection {
  readonly id: ConnectionId;
  readonly sockets: Sockets;
  /** Bound to the principal of the current request. */
  service: ShardService;
  /** Null if requests need no credentials. */
  login: ConnectionLogin | null = null;
  /** The credentials of the first buffered request are being checked. */
  isVerifying = false;
  /** Consecutive requests that failed to authenticate. */
  rejections = 0;
  /** Input that still belongs to a rejected request. */
  discardBytes = 0;
  readonly responses: ResponseQueue<FastResponse>;
  readonly permit = new ConnectionPermit();
  readonly headCache = new HeadCache();
  activeMs: MonotonicMs;
  /** The connection moves to Fastify once its pending responses are sent. */
  isFallingBack = false;
  /** A request had `Connection: close`, so all later input is discarded (RFC 9112, 9.6). */
  hasFinalRequest = false;
  /** The final response has been written. */
  isClosing = false;
  /** The client has disconnected, so pending requests may never complete. */
  isDisconnected = false;
  /** No other request is parsed while a task runs. */
  task: ConnectionTask | null = null;
  /** Buffered input is on hold until the earlier responses have been sent. */
  isHeld = false;
  /** Called once when the response queue becomes empty. */
  onQueueEmpty: (() => void) | null = null;
  unread: Buffer[] | null = null;
  unreadBytes = 0;
  /** Bytes that must be buffered before the next request is complete. */
  neededBytes = 0;
  /** Topics whose streams may still have output in the socket layer, and who requested them. */
  #streamedTopics: Map<string, ShardService> | null = null;
  #leftBytes = 0;
  #stalledSinceMs: MonotonicMs = 0;

  constructor(id: ConnectionId, sockets: Sockets, service: ShardService, nowMs: MonotonicMs) {
    this.id = id;
    this.sockets = sockets;
    this.service = service;
    this.activeMs = nowMs;
    this.responses = new ResponseQueue((response) => this.#send(response));
  }

  /** No response is pending or queued in the socket layer. */
  get isFlushed(): boolean {
    return (
      this.responses.size === 0 && this.task === null && this.sockets.outboundBytes(this.id) === 0
    );
  }

  get isIdle(): boolean {
    return this.unread === null && this.isFlushed;
  }

  /** Buffers a copy of input that cannot be processed yet. */
  keep(bytes: Uint8Array): void {
    this.unread ??= [];
    this.unread.push(Buffer.from(bytes));
    this.unreadBytes += bytes.length;
  }

  /** Returns already parsed bytes to the front of the input. */
  putBack(bytes: Buffer): void {
    this.unread = [bytes, ...(this.unread ?? [])];
    this.unreadBytes += bytes.length;
  }

  takeUnread(): Buffer {
    const { unread } = this;
    this.unread = null;
    this.unreadBytes = 0;
    this.neededBytes = 0;
    if (unread === null) return EMPTY;
    return unread.length === 1 ? (unread[0] as Buffer) : Buffer.concat(unread);
  }

  /** Whether queued output has made no progress for `ms`. */
  isStalled(nowMs: MonotonicMs, ms: number): boolean {
    const left = this.sockets.outboundBytes(this.id);
    const hasMoved = left !== this.#leftBytes || left === 0;
    this.#leftBytes = left;
    if (hasMoved) this.#stalledSinceMs = nowMs;
    return nowMs - this.#stalledSinceMs > ms;
  }

  noteStream(topic: string): void {
    this.#streamedTopics ??= new Map();
    this.#streamedTopics.set(topic, this.service);
  }

  /** A stream queues megabytes ahead, which a slow client would receive long after a revocation. */
  hasRevokedStream(): boolean {
    if (this.#streamedTopics === null) return false;
    if (this.isFlushed) {
      this.#streamedTopics = null;
      return false;
    }
    return [...this.#streamedTopics].some(
      ([topic, { access }]) => !access.allows('READ', 'TOPIC', topic),
    );
  }

  /** Closes the connection once all responses are sent. */
  closeWhenFlushed(): void {
    if (this.isFallingBack || this.isDisconnected) return;
    if (this.isFlushed) this.sockets.close(this.id);
    else {
      const pauseMs = this.task === null ? POLL_MS : TASK_POLL_MS;
      this.service.clock.after(pauseMs, () => this.closeWhenFlushed());
    }
  }

  /** The oldest open request gets a 500, unless a task may have begun its response. */
  abort(): void {
    if (this.task === null && !this.isClosing) {
      const body = problemText(500, 'INTERNAL', INTERNAL_ERROR_TEXT, {});
      const head = `content-type: ${PROBLEM_TYPE}\r\ncontent-length: ${body.length}`;
      this.sockets.writeAscii(
        this.id,
        `HTTP/1.1 500 Internal Server Error\r\n${head}\r\nconnection: close\r\n\r\n${body}`,
      );
    }
    this.isClosing = true;
    this.sockets.close(this.id);
  }

  #send({ content, isLast }: FastResponse): void {
    if (typeof content === 'string') this.sockets.writeAscii(this.id, content);
    else this.sockets.write(this.id, content);
    if (isLast) {
      this.isClosing = true;
      this.closeWhenFlushed();
    }
    const { onQueueEmpty } = this;
    if (onQueueEmpty === null || this.responses.size > 0) return;
    this.onQueueEmpty = null;
    // The response is flushed at the end of this event loop iteration.
    this.service.clock.soon(onQueueEmpty);
  }
}
