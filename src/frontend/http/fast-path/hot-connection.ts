/** A client connection on the fast path: its buffered input and its ordered response queue. */
import type { MonotonicMs } from '../../../base/units.js';
import type { ConnectionId, Sockets } from '../../../native/sockets.js';
import { ResponseQueue } from '../../response-queue.js';
import { KnownHead } from './known-head.js';
import type { ShardService } from '../../../service/service.js';

const EMPTY = Buffer.alloc(0);
const LOOK_AGAIN_MS = 2;
/** The slower poll interval used while a task is running. */
const LOOK_AGAIN_TASK_MS = 100;

/** String content must be ASCII. */
export type HotAnswer = { readonly content: Buffer | string; readonly isLast: boolean };

/** A long-running request with exclusive use of the connection. */
export type HotTask = {
  /** Whether it runs until the client disconnects. */
  readonly isEndless?: boolean;
  /** Called when the socket can accept more output. */
  pump(): void;
  /** Called when the client has disconnected. */
  end(): void;
};

export class HotConnection {
  readonly id: ConnectionId;
  readonly sockets: Sockets;
  readonly service: ShardService;
  readonly answers: ResponseQueue<HotAnswer>;
  readonly known = new KnownHead();
  activeMs: MonotonicMs;
  /** The connection moves to Fastify once its pending responses are sent. */
  isLeaving = false;
  /** A request had `Connection: close`, so all later input is discarded (RFC 9112, 9.6). */
  hasFinalRequest = false;
  /** The final response has been written. */
  isClosing = false;
  /** The client has disconnected, so pending requests may never complete. */
  isGone = false;
  /** No other request is parsed while a task runs. */
  task: HotTask | null = null;
  /** Buffered input is on hold until the earlier responses have been sent. */
  isHeld = false;
  /** Called once when the response queue becomes empty. */
  onQuiet: (() => void) | null = null;
  unread: Buffer[] | null = null;
  unreadBytes = 0;
  /** Bytes that must be buffered before the next request is complete. */
  neededBytes = 0;
  #leftBytes = 0;
  #stalledSinceMs: MonotonicMs = 0;

  constructor(id: ConnectionId, sockets: Sockets, service: ShardService, nowMs: MonotonicMs) {
    this.id = id;
    this.sockets = sockets;
    this.service = service;
    this.activeMs = nowMs;
    this.answers = new ResponseQueue((answer) => this.#send(answer));
  }

  /** No response is pending or queued in the socket layer. */
  get isQuiet(): boolean {
    return (
      this.answers.size === 0 && this.task === null && this.sockets.outboundBytes(this.id) === 0
    );
  }

  get isIdle(): boolean {
    return this.unread === null && this.isQuiet;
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

  /** Closes the connection once all responses are sent. */
  closeWhenQuiet(): void {
    if (this.isLeaving || this.isGone) return;
    if (this.isQuiet) this.sockets.close(this.id);
    else {
      const pauseMs = this.task === null ? LOOK_AGAIN_MS : LOOK_AGAIN_TASK_MS;
      setTimeout(() => this.closeWhenQuiet(), pauseMs);
    }
  }

  #send({ content, isLast }: HotAnswer): void {
    if (typeof content === 'string') this.sockets.writeAscii(this.id, content);
    else this.sockets.write(this.id, content);
    if (isLast) {
      this.isClosing = true;
      this.closeWhenQuiet();
    }
    const { onQuiet } = this;
    if (onQuiet === null || this.answers.size > 0) return;
    this.onQuiet = null;
    // The response is flushed at the end of this event loop iteration.
    setImmediate(onQuiet);
  }
}
