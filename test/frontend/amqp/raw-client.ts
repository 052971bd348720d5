/** An AMQP client that sends any frame, for what amqplib cannot do. */
import { connect, type Socket } from 'node:net';
import { EMPTY_TABLE } from '#src/protocol/amqp/field-table.js';
import {
  FRAME_OVERHEAD_BYTES,
  FRAME_TYPES,
  PROTOCOL_HEADER,
  readFrame,
  writeContentFrames,
  writeMethodFrame,
} from '#src/protocol/amqp/frames.js';
import { decodeMethod } from '#src/protocol/amqp/method-codec.js';
import { type Args, METHODS, type MethodName } from '#src/protocol/amqp/methods.js';
import { Writer } from '#src/protocol/amqp/writer.js';

const ZERO: Record<string, unknown> = {
  shortstr: '',
  longstr: Buffer.alloc(0),
  table: EMPTY_TABLE,
};

/** Missing arguments are zero or empty. */
export function method<N extends MethodName>(
  name: N,
  given: Partial<Args<N>> = {},
  channel = name.startsWith('connection.') ? 0 : 1,
): Buffer {
  const zeros = Object.entries<string>(METHODS[name][2]).map(([key, type]) => [
    key,
    ZERO[type] ?? 0,
  ]);
  const writer = new Writer();
  writeMethodFrame(writer, channel, name, { ...Object.fromEntries(zeros), ...given });
  return writer.written();
}

export function publish(args: Partial<Args<'basic.publish'>>, body = 'x'): Buffer {
  const writer = new Writer();
  writer.raw(method('basic.publish', args));
  writeContentFrames(writer, 1, Buffer.alloc(2), Buffer.from(body), 4096);
  return writer.written();
}

export function frame(type: number, channel: number, payload: Iterable<number> = []): Buffer {
  const bytes = Buffer.from([type, 0, channel, 0, 0, 0, 0, ...payload, 0xce]);
  bytes.writeUInt32BE(bytes.length - FRAME_OVERHEAD_BYTES, 3);
  return bytes;
}

export function handshake(login = 'guest:guest', tuning: Partial<Args<'connection.tune'>> = {}) {
  const response = Buffer.from(`\0${login.replace(':', '\0')}`);
  return [
    PROTOCOL_HEADER,
    method('connection.start-ok', { mechanism: 'PLAIN', response }),
    method('connection.tune-ok', tuning),
    method('connection.open', { vhost: '/' }),
    method('channel.open'),
  ];
}

export class RawClient {
  readonly socket: Socket;
  heartbeats = 0;
  readonly #chunks: AsyncIterator<Buffer>;
  #input = Buffer.alloc(0);

  constructor(url: string) {
    this.socket = connect({ port: Number(new URL(url).port), host: '127.0.0.1', noDelay: true });
    // `next` reports a reset as the end.
    this.#chunks = this.socket.on('error', () => undefined)[Symbol.asyncIterator]();
  }

  /** With channel 1 open. */
  static async open(url: string, ...options: Parameters<typeof handshake>): Promise<RawClient> {
    const client = new RawClient(url).send(...handshake(...options));
    const last = await client.until(/channel.open-ok|close/);
    if (last !== 'channel.open-ok') throw new Error(last);
    return client;
  }

  send(...frames: Buffer[]): this {
    this.socket.write(Buffer.concat(frames));
    return this;
  }

  /** The next method's name, with the code and text of a reply, or `end`. */
  async next(): Promise<string> {
    for (;;) {
      const next = readFrame(this.#input, 0, Infinity);
      if (next === null) {
        const chunk = await this.#chunks.next().catch(() => null);
        if (chunk === null || chunk.done) return 'end';
        this.#input = Buffer.concat([this.#input, chunk.value]);
        continue;
      }
      this.#input = this.#input.subarray(FRAME_OVERHEAD_BYTES + next.payload.length);
      if (next.type === FRAME_TYPES.heartbeat) this.heartbeats++;
      if (next.type !== FRAME_TYPES.method) continue;
      const { name, args } = decodeMethod(next.payload);
      return 'replyCode' in args ? `${name} ${args.replyCode} ${args.replyText}` : name;
    }
  }

  async until(wanted: RegExp): Promise<string> {
    for (;;) {
      const next = await this.next();
      if (next === 'end' || wanted.test(next)) return next;
    }
  }
}
