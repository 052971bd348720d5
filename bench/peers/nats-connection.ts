/**
 * One TCP connection that speaks NATS' text protocol: publishes that were encoded beforehand, and
 * the messages that come to its inbox. The same node:net as the connections to the other systems.
 */
import { type Socket, connect } from 'node:net';
import type { Address } from '#src/client/address.js';

export type NatsEvents = {
  /** `token`: the last part of the subject; the body is valid until this returns. */
  onMessage(token: string, body: Buffer): void;
  /** The other side went away or said -ERR; at most once, and never after `close`. */
  onClosed(reason: string): void;
};

const CRLF = Buffer.from('\r\n');
const CONNECT_TIMEOUT_MS = 5_000;
const OPTIONS = { verbose: false, pedantic: false, headers: true, no_responders: true };

let inboxes = 0;

export class NatsConnection {
  readonly #socket: Socket;
  readonly #events: NatsEvents;
  readonly #inbox: string;
  #pending: Buffer = Buffer.alloc(0);
  #isClosed = false;
  #onReady: () => void = () => undefined;

  private constructor(address: Address, events: NatsEvents) {
    this.#events = events;
    inboxes += 1;
    this.#inbox = `_INBOX.${process.pid}-${inboxes}`;
    this.#socket = connect({ ...address, noDelay: true });
    this.#socket.on('data', (chunk: Buffer) => this.#onBytes(chunk));
  }

  /** Rejects when the connection can not be made in time; `onClosed` is not called then. */
  static open(address: Address, events: NatsEvents): Promise<NatsConnection> {
    return new Promise((resolve, reject) => {
      const connection = new NatsConnection(address, events);
      const socket = connection.#socket;
      socket.setTimeout(CONNECT_TIMEOUT_MS, () => socket.destroy(new Error('connect timed out')));
      socket.once('error', reject);
      connection.#onReady = () => {
        socket.setTimeout(0);
        socket.off('error', reject);
        socket.on('error', (error) => connection.#lose(error.message));
        socket.on('close', () => connection.#lose('closed by the server'));
        resolve(connection);
      };
      // The PONG says that everything before it was understood.
      socket.write(
        `CONNECT ${JSON.stringify(OPTIONS)}\r\nSUB ${connection.#inbox}.* 1\r\nPING\r\n`,
      );
    });
  }

  /** A publish whose answer comes to `token`. */
  encode(subject: string, token: string, body: Uint8Array): Buffer {
    const head = `PUB ${subject} ${this.#inbox}.${token} ${body.length}\r\n`;
    return Buffer.concat([Buffer.from(head), body, CRLF]);
  }

  /** The bytes must stay as they are until the answer has come. */
  send(bytes: Uint8Array): void {
    this.#socket.write(bytes);
  }

  close(): void {
    this.#isClosed = true;
    this.#socket.destroy();
  }

  /** What answers of one read give rise to is sent together. */
  #onBytes(chunk: Buffer): void {
    this.#socket.cork();
    const bytes = this.#pending.length === 0 ? chunk : Buffer.concat([this.#pending, chunk]);
    let at = 0;
    while (!this.#isClosed) {
      const next = this.#takeOne(bytes, at);
      if (next === at) break;
      at = next;
    }
    this.#pending = bytes.subarray(at);
    this.#socket.uncork();
  }

  /** Where the next one begins; `start` itself when this one is not there yet. */
  #takeOne(bytes: Buffer, start: number): number {
    const lineEnd = bytes.indexOf(CRLF, start);
    if (lineEnd === -1) return start;
    const line = bytes.toString('latin1', start, lineEnd);
    const bodyStart = lineEnd + CRLF.length;
    if (!/^H?MSG /.test(line)) {
      this.#onLine(line);
      return bodyStart;
    }
    // MSG <subject> <sid> <bytes>, HMSG <subject> <sid> <header bytes> <bytes>.
    const fields = line.split(' ');
    const bodyEnd = bodyStart + Number(fields.at(-1));
    if (bytes.length < bodyEnd + CRLF.length) return start;
    const subject = fields[1] as string;
    const token = subject.slice(subject.lastIndexOf('.') + 1);
    this.#events.onMessage(token, bytes.subarray(bodyStart, bodyEnd));
    return bodyEnd + CRLF.length;
  }

  #onLine(line: string): void {
    if (line === 'PING') this.#socket.write('PONG\r\n');
    else if (line === 'PONG') this.#onReady();
    else if (line.startsWith('-ERR')) this.#lose(line);
  }

  #lose(reason: string): void {
    if (this.#isClosed) return;
    this.close();
    this.#events.onClosed(reason);
  }
}
