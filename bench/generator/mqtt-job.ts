/**
 * Pairs of an MQTT 3.1.1 publisher and a persistent subscriber, at QoS 1 in a closed loop. A
 * payload starts with its sequence number and send time. A gap or a repeat is a fault.
 */
import { randomBytes } from 'node:crypto';
import { connect, type Socket } from 'node:net';
import { generate } from 'mqtt-packet';
import type { Address } from '#src/client/address.js';
import { packetLength } from '#src/frontend/mqtt/codec/decode.js';
import { PACKET } from '#src/frontend/mqtt/codec/packets.js';
import type { JobEvents, JobResult } from '#src/loadgen/jobs.js';
import { Meter } from '#src/loadgen/meter.js';
import type { MqttJob } from './jobs.js';

const DRAIN_MS_MAX = 30_000;
const CONNACK = 2;
const SUBACK = 9;

/** Gets the whole packets of one read. */
type OnPackets = (packets: readonly Buffer[]) => void;

export type MqttOptions = {
  readonly clientId: string;
  readonly isPersistent: boolean;
  readonly filter?: string;
};

/** Resolves once the client is connected and subscribed. */
export function openMqtt(
  { host, port }: Address,
  { clientId, isPersistent, filter }: MqttOptions,
  onPackets: OnPackets = () => undefined,
): Promise<Socket> {
  const socket = connect({ host, port, noDelay: true });
  socket.write(generate({ cmd: 'connect', clientId, clean: !isPersistent, keepalive: 600 }));
  return new Promise((resolve, reject) => {
    let rest: Buffer = Buffer.alloc(0);
    socket
      .on('error', reject)
      .on('close', () => reject(new Error('the server closed a connection')));
    socket.on('data', (chunk: Buffer) => {
      const packets: Buffer[] = [];
      rest = rest.length === 0 ? chunk : Buffer.concat([rest, chunk]);
      for (let length = packetLength(rest); length !== null && length <= rest.length; ) {
        const packet = rest.subarray(0, length);
        const type = packet.readUInt8(0) >> 4;
        if (type !== CONNACK && type !== SUBACK) packets.push(packet);
        else if (packet.at(-1) !== (type === CONNACK ? 0 : 1))
          reject(new Error(`refused: ${packet.toString('hex')}`));
        else if (type === SUBACK || filter === undefined) resolve(socket);
        else
          socket.write(
            generate({
              cmd: 'subscribe',
              messageId: 1,
              subscriptions: [{ topic: filter, qos: 1 }],
            }),
          );
        rest = rest.subarray(length);
        length = packetLength(rest);
      }
      if (packets.length > 0) onPackets(packets);
    });
  });
}

export async function runMqtt(job: MqttJob, events: JobEvents): Promise<JobResult> {
  const meter = new Meter(1, events);
  const pairs = Array.from({ length: job.pairs }, (_, index) => new Pair(job, index, meter));
  await Promise.all(pairs.map((pair) => pair.open()));
  await new Promise<void>((resolve) => {
    meter.start(job.window, resolve);
    for (const pair of pairs) pair.advance();
  });
  await Promise.all(pairs.map((pair) => pair.drain()));
  return meter.result();
}

class Pair {
  readonly #job: MqttJob;
  readonly #index: number;
  readonly #meter: Meter;
  readonly #template: Buffer;
  #publisher!: Socket;
  #subscriber!: Socket;
  #sent = 0;
  #acknowledged = 0;
  #delivered = 0;
  #onDrained: (() => void) | null = null;

  constructor(job: MqttJob, index: number, meter: Meter) {
    this.#job = job;
    this.#index = index;
    this.#meter = meter;
    const message = { topic: `${job.topic}/${index}`, payload: randomBytes(job.recordBytes) };
    const flags = { qos: 1, dup: false, retain: false } as const;
    this.#template = generate({ cmd: 'publish', messageId: 1, ...flags, ...message });
  }

  /** With several nodes, the two are on different ones. */
  async open(): Promise<void> {
    const { addresses, topic } = this.#job;
    const index = this.#index;
    const at = (i: number) => addresses[i % addresses.length] as Address;
    const filter = `${topic}/${index}`;
    const subscriber = { clientId: `${topic}-in-${index}`, isPersistent: true, filter };
    const publisher = { clientId: `${topic}-out-${index}`, isPersistent: false };
    this.#subscriber = await openMqtt(at(index + 1), subscriber, (all) => this.#onMessages(all));
    this.#publisher = await openMqtt(at(index), publisher, ({ length }) => {
      this.#acknowledged += length;
      this.advance();
    });
  }

  advance(): void {
    const { inFlight, undeliveredMax, recordBytes } = this.#job;
    if (this.#onDrained !== null) {
      if (Math.min(this.#acknowledged, this.#delivered) === this.#sent) this.#onDrained();
      return;
    }
    const count =
      Math.min(this.#acknowledged + inFlight, this.#delivered + undeliveredMax) - this.#sent;
    if (count <= 0) return;
    const { length } = this.#template;
    const packets = Buffer.allocUnsafe(count * length).fill(this.#template);
    const nowMs = performance.now();
    for (let payload = length - recordBytes; payload < packets.length; payload += length) {
      packets.writeUInt16BE(1 + (this.#sent % 0xffff), payload - 2);
      packets.writeDoubleBE(this.#sent++, payload);
      packets.writeDoubleBE(nowMs, payload + 8);
    }
    this.#publisher.write(packets);
  }

  /** Ends with DISCONNECT, so that the server has read the last acknowledgements. */
  async drain(): Promise<void> {
    const isDrained = await new Promise<boolean>((resolve) => {
      this.#onDrained = () => resolve(true);
      setTimeout(resolve, DRAIN_MS_MAX, false);
      this.advance();
    });
    if (!isDrained) return this.#meter.fault('messages were not acknowledged or delivered');
    const closed = [this.#publisher, this.#subscriber].map(
      (socket) =>
        new Promise((resolve) =>
          socket.once('close', resolve).end(generate({ cmd: 'disconnect' })),
        ),
    );
    await Promise.all(closed);
  }

  #onMessages(packets: readonly Buffer[]): void {
    const { recordBytes } = this.#job;
    const acks = Buffer.allocUnsafe(4 * packets.length);
    for (const [i, packet] of packets.entries()) {
      const payload = packet.length - recordBytes;
      acks.writeUInt16BE((PACKET.PUBACK << 12) | 2, 4 * i);
      acks.writeUInt16BE(packet.readUInt16BE(payload - 2), 4 * i + 2);
      if (packet.readDoubleBE(payload) !== this.#delivered++)
        this.#meter.fault('a message is out of sequence');
      else this.#meter.done(0, 1, recordBytes, packet.readDoubleBE(payload + 8));
    }
    this.#subscriber.write(acks);
    this.advance();
  }
}
