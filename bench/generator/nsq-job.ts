/**
 * Publishes to one NSQ topic and finishes the messages on one channel, in a closed loop. Each body
 * starts with its sequence number and send time. A lost or repeated message is a fault.
 */
import { randomBytes } from 'node:crypto';
import { connect, type Socket } from 'node:net';
import type { Address } from '#src/client/address.js';
import type { JobEvents, JobResult } from '#src/loadgen/jobs.js';
import { Meter } from '#src/loadgen/meter.js';
import type { NsqJob } from './jobs.js';

const DRAIN_MS_MAX = 30_000;
const READY_COUNT = 2_500;
const MESSAGE_FRAME = 2;
/** Byte positions in a frame. */
const AT = { type: 4, text: 8, id: 18, body: 34 };

export function runNsq(job: NsqJob, events: JobEvents): Promise<JobResult> {
  return new Promise((resolve) => new NsqLoad(job, events, resolve).start());
}

class NsqLoad {
  readonly #job: NsqJob;
  readonly #meter: Meter;
  readonly #done: (result: JobResult) => void;
  readonly #command: Buffer;
  readonly #publishers: readonly Socket[];
  readonly #consumers: readonly Socket[];
  /** Sequence numbers. */
  readonly #unfinished = new Set<number>();
  #published = 0;
  #awaitedResponses = 0;
  #state: 'running' | 'draining' | 'closing' = 'running';

  constructor(job: NsqJob, events: JobEvents, done: (result: JobResult) => void) {
    this.#job = job;
    this.#meter = new Meter(1, events);
    this.#done = done;
    this.#command = mpubOf(job);
    this.#publishers = job.addresses.map((address) => this.#connect(address));
    this.#consumers = job.addresses.map((address) => this.#connect(address));
  }

  start(): void {
    const { topic, channel, window } = this.#job;
    for (const socket of this.#consumers)
      this.#request(socket, `SUB ${topic} ${channel}\nRDY ${READY_COUNT}\n`);
    this.#meter.start(window, () => {
      this.#state = 'draining';
      setTimeout(
        () => this.#fail(`timed out with ${this.#unfinished.size} messages unfinished`),
        DRAIN_MS_MAX,
      );
    });
    this.#advance();
  }

  #connect({ host, port }: Address): Socket {
    const socket = connect({ host, port, noDelay: true });
    let rest: Buffer = Buffer.alloc(0);
    socket.on('error', ({ message }) => this.#fail(message));
    socket.on('close', () => this.#fail('the server closed a connection'));
    socket.on('data', (chunk: Buffer) => {
      const bytes = rest.length === 0 ? chunk : Buffer.concat([rest, chunk]);
      let replies = '';
      let start = 0;
      while (start + AT.type <= bytes.length) {
        const end = start + AT.type + bytes.readUInt32BE(start);
        if (end > bytes.length) break;
        replies += this.#onFrame(bytes, start, end);
        start = end;
      }
      rest = bytes.subarray(start);
      if (replies !== '') socket.write(replies, 'latin1');
      this.#advance();
    });
    socket.write('  V2');
    return socket;
  }

  /** Returns the command to reply with, if any. */
  #onFrame(bytes: Buffer, start: number, end: number): string {
    if (bytes.readUInt32BE(start + AT.type) === MESSAGE_FRAME) {
      const body = start + AT.body;
      if (this.#unfinished.delete(bytes.readDoubleBE(body))) {
        this.#meter.done(0, 1, end - body, bytes.readDoubleBE(body + 8));
      } else this.#meter.fault('a message was delivered twice');
      return `FIN ${bytes.toString('latin1', start + AT.id, body)}\n`;
    }
    const text = bytes.toString('latin1', start + AT.text, end);
    if (text === '_heartbeat_') return 'NOP\n';
    if (text === 'OK' || text === 'CLOSE_WAIT') this.#awaitedResponses -= 1;
    else this.#fail(text);
    return '';
  }

  #advance(): void {
    const { batchSize, unfinishedMax } = this.#job;
    while (this.#state === 'running' && this.#unfinished.size + batchSize <= unfinishedMax)
      this.#publish();
    if (this.#unfinished.size > 0 || this.#awaitedResponses > 0) return;
    if (this.#state === 'closing') return this.#done(this.#meter.result());
    // FIN has no response, but the one to CLS shows that the server has read them all.
    this.#state = 'closing';
    for (const socket of this.#consumers) this.#request(socket, 'CLS\n');
  }

  #publish(): void {
    const { batchSize, recordBytes } = this.#job;
    const socket = this.#publishers[(this.#published / batchSize) % this.#publishers.length];
    const command = Buffer.from(this.#command);
    const nowMs = performance.now();
    for (let left = batchSize; left > 0; left--) {
      const body = command.length - left * (4 + recordBytes) + 4;
      command.writeDoubleBE(this.#published, body);
      command.writeDoubleBE(nowMs, body + 8);
      this.#unfinished.add(this.#published++);
    }
    this.#request(socket as Socket, command);
  }

  #request(socket: Socket, command: string | Buffer): void {
    this.#awaitedResponses += 1;
    socket.write(command);
  }

  #fail(reason: string): void {
    this.#meter.fault(reason);
    this.#meter.close();
    this.#done(this.#meter.result());
  }
}

function mpubOf({ topic, batchSize, recordBytes }: NsqJob): Buffer {
  const sized = randomBytes(8 + batchSize * (4 + recordBytes));
  sized.writeUInt32BE(sized.length - 4, 0);
  sized.writeUInt32BE(batchSize, 4);
  for (let at = 8; at < sized.length; at += 4 + recordBytes) sized.writeUInt32BE(recordBytes, at);
  return Buffer.concat([Buffer.from(`MPUB ${topic}\n`), sized]);
}
