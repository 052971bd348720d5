/**
 * One connection's bytes in both directions, over TCP or WebSocket. The first bytes decide: an HTTP
 * request starts a WebSocket handshake, and only then is `ws` loaded. The owner must limit the time
 * until its protocol's first packet, which also limits the handshake. Shard thread.
 */
import { HTTP_HEADER_BYTES_MAX } from '../base/limits.js';
import type { BrokerConfig } from '../config/config.js';
import { type ConnectionId, type Sockets, TLS_ON_PLAINTEXT } from '../native/sockets.js';
import type { ErrorBoundary } from '../observability/error-boundary.js';
import type { Warn } from '../observability/rate-limited-warning.js';
import type { Service } from '../service/service.js';
import type { Session } from '../service/session.js';
import { SocketOutput } from './socket-output.js';
import { parseUpgrade, type Refusal, refusalResponse, type Upgrade } from './web-socket-upgrade.js';
import type { WebSocketFraming } from './web-socket.js';

const EMPTY = Buffer.alloc(0);
const ANONYMOUS_MESSAGE_BYTES_MAX = 512 << 10;
const CLOSE_CHECK_MS = 25;
const CLOSE_CHECKS_MAX = 200;

/** Shared by the connections of a front end. */
export type StreamHost = {
  readonly config: BrokerConfig;
  readonly sockets: Sockets;

  readonly warn: Warn;
  /** For error messages. */
  readonly protocolName: string;
  /** Most preferred first. A client may also offer none. */
  readonly subprotocols: readonly string[];
  /** The largest WebSocket message after the login. */
  readonly messageBytesMax: number;
};

export type StreamReceiver = {
  /** The bytes are valid only during the call, and their boundaries mean nothing. */
  onBytes(bytes: Buffer): void;
  /** The client sends nothing more. Called at most once; the owner must then call `end`. */
  onEnd(): void;
  /** `isCongested` has become false. */
  onDrained(): void;
};

export class ByteStream {
  /** Including WebSocket's own frames. */
  receivedBytes = 0;
  readonly #id: ConnectionId;
  readonly #session: Session;
  readonly #boundary: ErrorBoundary;
  readonly #host: StreamHost;
  readonly #receiver: StreamReceiver;
  readonly #output: SocketOutput;
  #state: 'detecting' | 'upgrading' | 'open' | 'ended' = 'detecting';
  /** The input before the state is `open`. */
  #head = EMPTY;
  #webSocket: WebSocketFraming | null = null;
  #isPaused = false;
  #hasReadEnded = false;

  constructor(id: ConnectionId, service: Service, host: StreamHost, receiver: StreamReceiver) {
    this.#id = id;
    this.#session = service.session;
    this.#boundary = service.boundary;
    this.#host = host;
    this.#receiver = receiver;
    this.#output = new SocketOutput(id, host.sockets, service.clock, () => receiver.onDrained());
    host.sockets.setRaw(id);
    host.sockets.setHalfOpen(id);
  }

  get isWebSocket(): boolean {
    return this.#webSocket !== null;
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  /** Deliveries must pause until `onDrained`. */
  get isCongested(): boolean {
    return this.#output.isCongested;
  }

  /** Requests must wait until `onDrained`, because their responses would pile up. */
  get isFull(): boolean {
    return this.#output.isFull;
  }

  get sentBytes(): number {
    return this.#output.sentBytes;
  }

  /** How many of `sentBytes` the kernel has taken. */
  get flushedBytes(): number {
    return this.#output.flushedBytes;
  }

  /** For the front end's `onData`. */
  onData(bytes: Buffer): void {
    this.receivedBytes += bytes.length;
    if (this.#state === 'ended') return;
    if (this.#state !== 'open') {
      this.#head = Buffer.concat([this.#head, bytes]);
      if (this.#state === 'detecting') this.#detect();
    } else if (this.#webSocket === null) this.#receiver.onBytes(bytes);
    else this.#webSocket.push(bytes);
  }

  /** For the front end's `onReadEnded`. */
  onReadEnded(): void {
    if (this.#webSocket === null) this.#reportEnd();
    else this.#webSocket.pushEnd();
  }

  /** Raises the limit on WebSocket messages. */
  onLogin(): void {
    if (this.#webSocket !== null) this.#webSocket.messageBytesMax = this.#host.messageBytesMax;
  }

  /** Copies the bytes. Over WebSocket they are one message, which as text must be valid UTF-8. */
  write(bytes: Uint8Array, isText = false): void {
    if (this.#state !== 'open') return;
    if (this.#webSocket === null) this.#output.write(bytes);
    else this.#webSocket.send(bytes, isText);
  }

  /** Like `write` for the concatenation of the parts, which must never change. */
  writeShared(parts: readonly Uint8Array[], isText = false): void {
    if (this.#state !== 'open') return;
    if (this.#webSocket !== null) this.#webSocket.sendShared(parts, isText);
    else for (const part of parts) this.#output.writeShared(part);
  }

  /** What was read in this event loop iteration still arrives after a pause. */
  setPaused(isPaused: boolean): void {
    if (isPaused === this.#isPaused || (isPaused && this.#state === 'ended')) return;
    this.#isPaused = isPaused;
    if (isPaused) this.#host.sockets.pauseReading(this.#id);
    else this.#host.sockets.resumeReading(this.#id);
  }

  /** Drops further input, and closes once the output is sent, or after five seconds. */
  end(): void {
    if (this.#state === 'ended') return;
    this.#state = 'ended';
    this.#head = EMPTY;
    this.#webSocket?.close();
    this.setPaused(false);
    this.#closeWhenIdle(CLOSE_CHECKS_MAX);
  }

  /** Closes at once. Also for the front end's `onClosed`. */
  destroy(): void {
    this.#state = 'ended';
    this.#output.destroy();
    this.#webSocket?.destroy();
  }

  #detect(): void {
    const head = this.#head;
    const start = head.toString('latin1', 0, 8);
    // This may still become an HTTP method.
    if (/^[A-Z]{1,7}$/.test(start)) return;
    if (/^[A-Z]+ /.test(start)) return this.#readUpgrade();
    if (start.startsWith('\x16\x03')) return this.#refuse(TLS_ON_PLAINTEXT, '');
    if (start.startsWith('AMQP')) {
      const reason = `this port serves ${this.#host.protocolName}; AMQP 1.0 is not supported`;
      return this.#refuse(reason, `${reason}\r\n`);
    }
    this.#state = 'open';
    this.#head = EMPTY;
    this.#receiver.onBytes(head);
  }

  #readUpgrade(): void {
    const length = this.#head.subarray(0, HTTP_HEADER_BYTES_MAX).indexOf('\r\n\r\n');
    if (length < 0 && this.#head.length < HTTP_HEADER_BYTES_MAX) return;
    const parsed: Upgrade | Refusal =
      length < 0
        ? { status: 431, reason: `the headers are larger than ${HTTP_HEADER_BYTES_MAX} bytes` }
        : parseUpgrade(this.#head.toString('latin1', 0, length), this.#session, this.#host);
    if ('status' in parsed) return this.#refuse(parsed.reason, refusalResponse(parsed));
    this.#state = 'upgrading';
    this.#head = this.#head.subarray(length + 4);
    this.setPaused(true);
    this.#boundary.watch(
      import('./web-socket.js').then(
        (module) => this.#upgrade(module.WebSocketFraming, parsed),
        () => {
          const reason = 'cannot serve WebSocket: program files changed, restart this node';
          this.#refuse(reason, refusalResponse({ status: 503, reason }));
        },
      ),
    );
  }

  #upgrade(Framing: typeof WebSocketFraming, upgrade: Upgrade): void {
    if (this.#state !== 'upgrading') return;
    const early = this.#head;
    this.#state = 'open';
    this.#head = EMPTY;
    this.#webSocket = new Framing(upgrade, ANONYMOUS_MESSAGE_BYTES_MAX, {
      write: (bytes) => this.#output.write(bytes),
      writeShared: (bytes) => this.#output.writeShared(bytes),
      // `ws` may call these from its own timers.
      onMessage: this.#boundary.guard((bytes) => {
        if (this.#state === 'open') this.#receiver.onBytes(bytes);
      }),
      onError: (reason) => this.#warn(`WebSocket: ${reason}`),
      onEnd: this.#boundary.guard(() => this.#reportEnd()),
    });
    this.setPaused(false);
    if (early.length > 0) this.#webSocket.push(early);
  }

  #refuse(reason: string, response: string): void {
    this.#warn(reason);
    this.#output.write(Buffer.from(response));
    this.#reportEnd();
    this.end();
  }

  #warn(reason: string): void {
    const { listener, peer } = this.#session;
    this.#host.warn({ listener: listener.name, client: peer.host, reason });
  }

  #reportEnd(): void {
    if (this.#hasReadEnded || this.#state === 'ended') return;
    this.#hasReadEnded = true;
    this.#receiver.onEnd();
  }

  /** Closing with unread input resets the connection, and the client may miss the last bytes. */
  #closeWhenIdle(checksLeft: number): void {
    const { receivedBytes } = this;
    const check = () => {
      const isIdle = receivedBytes === this.receivedBytes && this.flushedBytes === this.sentBytes;
      if (isIdle || checksLeft === 0) this.destroy();
      else this.#closeWhenIdle(checksLeft - 1);
    };
    this.#boundary.clock.after(CLOSE_CHECK_MS, check);
  }
}
