/** A STOMP client that sends exactly what a test says. */
import { connect, type Socket } from 'node:net';
import * as assert from 'uvu/assert';
import { waitFor } from '../../support/wait-for.js';
import { cutFrame, frame, type Headers, type WireFrame } from './wire.js';

const POLL = { everyMs: 2, timeoutMs: 40_000 };

export class RawClient {
  readonly socket: Socket;
  /** Received, and not yet taken. */
  readonly frames: WireFrame[] = [];
  heartbeats = 0;
  #input: Buffer = Buffer.alloc(0);
  #receiptCount = 0;

  constructor(to: string | Socket) {
    this.socket = typeof to === 'string' ? connect(Number(to.split(':')[1]), '127.0.0.1') : to;
    this.socket.setNoDelay().on('error', () => this.socket.destroy());
    this.socket.on('data', (chunk) => this.#onData(chunk));
  }

  /** Returns CONNECTED or ERROR. */
  connect(headers: Headers = {}): Promise<WireFrame> {
    return this.write('CONNECT', { 'accept-version': '1.2', ...headers }).next();
  }

  write(command: string, headers?: Headers, body?: string | Buffer): this {
    this.socket.write(frame(command, headers, body));
    return this;
  }

  /** Asks for a receipt. Returns `ok`, or the message of the ERROR. */
  async call(command: string, headers: Headers = {}, body?: string | Buffer): Promise<string> {
    const receipt = `r${++this.#receiptCount}`;
    this.write(command, { ...headers, receipt }, body);
    const response = await this.#take(receipt, (it) => it.headers['receipt-id'] === receipt);
    return response.command === 'RECEIPT' ? 'ok' : (response.headers['message'] as string);
  }

  async must(command: string, headers?: Headers, body?: string | Buffer): Promise<void> {
    assert.is(await this.call(command, headers, body), 'ok');
  }

  next(): Promise<WireFrame> {
    return this.#take('a frame', () => true);
  }

  async bodies(count: number): Promise<string[]> {
    const bodies: string[] = [];
    while (bodies.length < count) bodies.push((await this.next()).body.toString());
    return bodies;
  }

  /** Waits for an ERROR and the end of the connection, and returns the ERROR's text. */
  async fatalError(): Promise<string> {
    const { body } = await this.#take('an ERROR', ({ command }) => command === 'ERROR');
    await waitFor('the end of the connection', () => this.socket.closed, POLL);
    return body.toString();
  }

  async #take(what: string, matches: (frame: WireFrame) => boolean): Promise<WireFrame> {
    await waitFor(what, () => this.frames.some(matches) || this.socket.closed, POLL);
    const at = this.frames.findIndex(matches);
    assert.ok(at >= 0, `closed before ${what}: ${this.frames.at(-1)?.body}`);
    return this.frames.splice(at, 1)[0] as WireFrame;
  }

  #onData(chunk: Buffer): void {
    this.#input = Buffer.concat([this.#input, chunk]);
    for (;;) {
      for (; this.#input[0] === 0x0a; this.heartbeats++) this.#input = this.#input.subarray(1);
      const cut = cutFrame(this.#input);
      if (cut === null) return;
      this.frames.push(cut[0]);
      this.#input = cut[1];
    }
  }
}
