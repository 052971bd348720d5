/** Runs the `ws` package on a connection that has no Node socket. Only this module imports it. */
import type { IncomingMessage } from 'node:http';
import { Duplex } from 'node:stream';
import { type WebSocket, WebSocketServer } from 'ws';
import type { Upgrade } from './web-socket-upgrade.js';

const CLOSE_NORMAL = 1000;
const CLOSE_TOO_BIG = 1009;
/** Of a masked ping or pong, which may interrupt a message. */
const CONTROL_HEAD_BYTES = 6;

type Owner = {
  /** Must copy the bytes. */
  write(bytes: Buffer): void;
  /** May keep the bytes. */
  writeShared(bytes: Buffer): void;
  onMessage(bytes: Buffer): void;
  /** `onEnd` follows. */
  onError(reason: string): void;
  /** No more messages arrive. May be called again. */
  onEnd(): void;
};

export class WebSocketFraming {
  /** Enforced here, because the limit of `ws` cannot change after a login. */
  messageBytesMax: number;
  readonly #owner: Owner;
  readonly #socket: Duplex;
  /** Null if the handshake has failed. */
  #webSocket: WebSocket | null = null;
  /** Input since the last complete message. */
  #partialBytes = 0;
  #isSharing = false;

  constructor({ headers, subprotocol }: Upgrade, messageBytesMax: number, owner: Owner) {
    this.messageBytesMax = messageBytesMax;
    this.#owner = owner;
    this.#socket = new Duplex({
      read: () => {},
      write: (chunk, _encoding, done) => {
        if (this.#isSharing) owner.writeShared(chunk);
        else owner.write(chunk);
        done();
      },
    });
    this.#socket.on('finish', owner.onEnd).on('close', owner.onEnd);
    const server = new WebSocketServer({
      noServer: true,
      clientTracking: false,
      handleProtocols: () => subprotocol ?? false,
    });
    const request = { method: 'GET', url: '/', headers } as IncomingMessage;
    server.handleUpgrade(request, this.#socket, Buffer.alloc(0), (webSocket) => {
      this.#webSocket = webSocket;
      const onComplete = () => {
        this.#partialBytes = 0;
      };
      const onControl = (payload: Buffer) => {
        this.#partialBytes = Math.max(0, this.#partialBytes - payload.length - CONTROL_HEAD_BYTES);
      };
      webSocket.on('message', onComplete).on('message', owner.onMessage);
      webSocket.on('ping', onControl).on('pong', onControl);
      webSocket.on('error', ({ message }) => owner.onError(message));
    });
  }

  /** Copies the bytes, because `ws` keeps them and unmasks them in place. */
  push(bytes: Buffer): void {
    if (this.#webSocket === null) return;
    if (this.#partialBytes <= this.messageBytesMax) {
      this.#partialBytes += bytes.length;
      this.#socket.push(Buffer.from(bytes));
    } else if (this.#webSocket.readyState === this.#webSocket.OPEN) {
      this.#webSocket.close(CLOSE_TOO_BIG);
      this.#owner.onError(`a message is larger than ${this.messageBytesMax} bytes`);
      this.#owner.onEnd();
    }
  }

  pushEnd(): void {
    this.#socket.push(null);
  }

  send(bytes: Uint8Array, isText: boolean): void {
    this.#webSocket?.send(bytes, { binary: !isText });
  }

  /** One message, with a fragment for each part. `ws` writes them at once, without a copy. */
  sendShared(parts: readonly Uint8Array[], isText: boolean): void {
    this.#isSharing = true;
    for (const [i, part] of parts.entries()) {
      this.#webSocket?.send(part, { binary: !isText, fin: i === parts.length - 1 });
    }
    this.#isSharing = false;
  }

  /** Sends the close frame. */
  close(): void {
    this.#webSocket?.close(CLOSE_NORMAL);
  }

  destroy(): void {
    this.#socket.destroy();
  }
}
