/** An NSQ client that sends exactly what a test says. */
import { connect, type Socket } from 'node:net';
import { until } from '../../service/delivery/service-cluster.js';

const HEARTBEAT = '_heartbeat_';

export function sized(body: string | Buffer): Buffer {
  const bytes = Buffer.concat([Buffer.alloc(4), Buffer.from(body)]);
  bytes.writeInt32BE(bytes.length - 4);
  return bytes;
}

export class RawClient {
  readonly socket: Socket;
  /** Replies to heartbeats instead of returning them. */
  isKeptAlive = false;
  #input = Buffer.alloc(0);

  constructor(address: string | undefined) {
    this.socket = connect(Number(address?.split(':')[1]), '127.0.0.1').setNoDelay();
    this.socket.on('error', () => this.socket.destroy());
    this.socket.on('data', (chunk) => {
      this.#input = Buffer.concat([this.#input, chunk]);
      if (this.isKeptAlive && chunk.includes(HEARTBEAT)) this.send('NOP');
    });
    this.socket.write('  V2');
  }

  send(line: string, body?: string | Buffer): void {
    this.socket.write(
      Buffer.concat([Buffer.from(`${line}\n`), ...(body === undefined ? [] : [sized(body)])]),
    );
  }

  call(line: string, body?: string | Buffer): Promise<string> {
    this.send(line, body);
    return this.frame();
  }

  async frame(): Promise<string> {
    const end = () => (this.#input.length < 4 ? Infinity : 4 + this.#input.readInt32BE());
    await until('a frame', () => this.#input.length >= end());
    const data = this.#input.toString('latin1', 8, end());
    this.#input = this.#input.subarray(end());
    return this.isKeptAlive && data === HEARTBEAT ? this.frame() : data;
  }

  async message() {
    const data = await this.frame();
    return { attempts: data.charCodeAt(9), id: data.slice(10, 26), body: data.slice(26) };
  }
}
