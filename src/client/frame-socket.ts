/**
 * A TCP connection that carries length-prefixed Kafka frames, shared by the client, the load
 * generator and the benchmarks. It reads straight into a reused buffer, so receiving a frame
 * normally allocates none. It uses node:net, so that measurements do not depend on the broker's
 * own socket layer.
 */
import { type Socket, type TcpNetConnectOpts, connect } from 'node:net';
import type { TLSSocket } from 'node:tls';
import type { Address } from './address.js';

export type Dial = (options: TcpNetConnectOpts & Address) => Socket;

export type Closure = {
  /** How far the connection got. `unverified`: this client rejected the server's certificate. */
  readonly stage: 'connecting' | 'connected' | 'unverified' | 'secure';
  readonly error: Error | undefined;
};

export type FrameEvents = {
  /** A frame without its length prefix. The bytes are only valid during the call. */
  onFrame(bytes: Buffer, start: number, end: number): void;
  /** The connection failed or was closed remotely. Called at most once, never after `close`. */
  onClosed(reason: string, closure?: Closure): void;
};

const LENGTH_BYTES = 4;
const BUFFER_BYTES = 64 * 1024;
/** Every response starts with a correlation id. */
const FRAME_BYTES_MIN = 4;
const FRAME_BYTES_MAX = 512 * 1024 * 1024;
const CONNECT_TIMEOUT_MS = 5_000;

export class FrameSocket {
  readonly #socket: Socket;
  #events: FrameEvents;
  #buffer = Buffer.allocUnsafeSlow(BUFFER_BYTES);
  /** Undelivered bytes at the start of `#buffer`. */
  #filled = 0;
  #stage: Closure['stage'] = 'connecting';
  #isClosed = false;

  /** Starts connecting. Frames sent in the meantime are queued. */
  constructor({ host, port }: Address, events: FrameEvents, dial: Dial = connect) {
    this.#events = events;
    this.#socket = dial({
      host,
      port,
      noDelay: true,
      onread: {
        buffer: () => (this.#filled === 0 ? this.#buffer : this.#buffer.subarray(this.#filled)),
        callback: (count) => {
          this.corked(() => this.#deliver(count));
          return true;
        },
      },
    });
    this.#socket.once('connect', () => {
      this.#stage = 'connected';
    });
    this.#socket.once('secureConnect', () => {
      this.#stage = 'secure';
    });
    // A host name with several addresses fails with an AggregateError, whose message is empty.
    this.#socket.on('error', (error: NodeJS.ErrnoException) =>
      this.#fail(error.message || String(error.code), error),
    );
    this.#socket.on('close', () => this.#fail('closed by the broker'));
  }

  /** Resolves once connected. A failure to connect rejects instead of calling `onClosed`. */
  static open(address: Address, events: FrameEvents): Promise<FrameSocket> {
    return new Promise((resolve, reject) => {
      const onClosed = (reason: string): void => reject(new Error(reason));
      const opening = new FrameSocket(address, { ...events, onClosed });
      opening.#socket.setTimeout(CONNECT_TIMEOUT_MS, () => opening.#fail('connect timed out'));
      opening.#socket.once('connect', () => {
        opening.#socket.setTimeout(0);
        opening.#events = events;
        resolve(opening);
      });
    });
  }

  setEvents(events: FrameEvents): void {
    this.#events = events;
  }

  /** `frame` includes its length prefix and must not change until it has been written. */
  send(frame: Uint8Array, onWritten?: (error?: Error | null) => void): void {
    this.#socket.write(frame, onWritten);
  }

  /** Writes all frames that `act` sends in one system call. */
  corked(act: () => void): void {
    this.#socket.cork();
    act();
    this.#socket.uncork();
  }

  close(): void {
    this.#isClosed = true;
    this.#socket.destroy();
  }

  #deliver(count: number): void {
    this.#filled += count;
    let at = 0;
    let wanted = LENGTH_BYTES;
    while (!this.#isClosed && this.#filled - at >= LENGTH_BYTES) {
      const length = this.#buffer.readInt32BE(at);
      if (length < FRAME_BYTES_MIN || length > FRAME_BYTES_MAX) {
        return this.#fail(`a frame of ${length} bytes; this is not a Kafka port`);
      }
      wanted = LENGTH_BYTES + length;
      if (this.#filled - at < wanted) break;
      this.#events.onFrame(this.#buffer, at + LENGTH_BYTES, at + wanted);
      at += wanted;
      wanted = LENGTH_BYTES;
    }
    this.#compact(at, wanted);
  }

  /** Moves a partial frame to the front of the buffer, growing it to `wanted` bytes if needed. */
  #compact(from: number, wanted: number): void {
    const rest = this.#filled - from;
    if (wanted > this.#buffer.length) {
      const larger = Buffer.allocUnsafeSlow(wanted);
      this.#buffer.copy(larger, 0, from, this.#filled);
      this.#buffer = larger;
    } else if (from > 0 && rest > 0) {
      this.#buffer.copyWithin(0, from, this.#filled);
    }
    this.#filled = rest;
  }

  #fail(reason: string, error?: Error): void {
    if (this.#isClosed) return;
    this.close();
    const stage = (this.#socket as TLSSocket).authorizationError ? 'unverified' : this.#stage;
    this.#events.onClosed(reason, { stage, error });
  }
}
