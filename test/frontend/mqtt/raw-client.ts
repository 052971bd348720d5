/** An MQTT client that sends only what it is told to. `mqtt-packet` is its codec. */
import { connect, type Socket } from 'node:net';
import {
  generate,
  type IConnackPacket,
  type IConnectPacket,
  type IPublishPacket,
  type ISubscription,
  type Packet,
  parser,
} from 'mqtt-packet';
import * as assert from 'uvu/assert';
import { parseAddress } from '../../support/kafka-client.js';
import { waitFor } from '../../support/wait-for.js';

export type ConnectOptions = Partial<IConnectPacket>;
type Received = Packet | { cmd: 'end' };

export const PERSISTENT = { clean: false, properties: { sessionExpiryInterval: 3_600 } };

export function connectPacket(options: ConnectOptions = {}): IConnectPacket {
  const { protocolVersion = 5 } = options;
  const protocolId = protocolVersion === 3 ? 'MQIsdp' : 'MQTT';
  return { cmd: 'connect', clientId: '', protocolId, protocolVersion, ...options };
}

export function publishPacket(
  topic: string,
  payload: string | Buffer,
  options: Partial<IPublishPacket> = {},
): IPublishPacket {
  const flags = { qos: 1, dup: false, retain: false } as const;
  return { cmd: 'publish', topic, payload, messageId: 1, ...flags, ...options };
}

export class RawClient {
  readonly socket: Socket;
  readonly #options: { protocolVersion: number };
  readonly #received: Received[] = [];
  /** Everything that has arrived. */
  bytes = Buffer.alloc(0);
  connack: IConnackPacket | undefined;

  constructor(address: string, protocolVersion = 5) {
    this.#options = { protocolVersion };
    const packets = parser(this.#options).on('packet', (packet) => this.#received.push(packet));
    this.socket = connect({ ...parseAddress(address), noDelay: true })
      .on('data', (chunk) => {
        if (this.bytes.length < 1 << 16) this.bytes = Buffer.concat([this.bytes, chunk]);
        packets.parse(chunk);
      })
      .on('error', () => undefined)
      .on('close', () => this.#received.push({ cmd: 'end' }));
  }

  /** Resolves with the CONNACK, whatever its code. */
  async connect(options: ConnectOptions = {}): Promise<this> {
    const { protocolVersion } = this.#options as { protocolVersion: 3 | 4 | 5 };
    this.send(connectPacket({ protocolVersion, ...options }));
    this.connack = await this.next('connack');
    return this;
  }

  send(...packets: (Packet | Buffer)[]): this {
    const encoded = packets.map((it) => (Buffer.isBuffer(it) ? it : generate(it, this.#options)));
    this.socket.write(Buffer.concat(encoded));
    return this;
  }

  /** The next packet, which must be of this type. */
  async next<C extends Received['cmd']>(cmd: C): Promise<Extract<Received, { cmd: C }>> {
    const patience = { everyMs: 1, timeoutMs: 30_000 };
    const packet = await waitFor(cmd, () => this.#received.shift(), patience);
    assert.is(packet.cmd, cmd, `expected ${cmd}, got ${JSON.stringify(packet).slice(0, 500)}`);
    return packet as Extract<Received, { cmd: C }>;
  }

  /** Resolves with the reason code of its PUBACK. */
  async publish(...args: Parameters<typeof publishPacket>): Promise<number> {
    return (await this.send(publishPacket(...args)).next('puback')).reasonCode ?? 0;
  }

  /** Resolves with the code of its SUBACK. */
  async subscribe(topic: string, options: Partial<ISubscription> = {}, identifier?: number) {
    const subscriptions = [{ topic, qos: 1 as const, ...options }];
    const properties = identifier === undefined ? {} : { subscriptionIdentifier: identifier };
    this.send({ cmd: 'subscribe', messageId: 1, subscriptions, properties });
    return (await this.next('suback')).granted[0];
  }

  /** The next message, which it acknowledges at QoS 1. */
  async message(): Promise<IPublishPacket> {
    const packet = await this.next('publish');
    if (packet.qos === 1) this.send({ cmd: 'puback', messageId: packet.messageId as number });
    return packet;
  }

  async texts(count: number): Promise<string[]> {
    const texts: string[] = [];
    while (texts.length < count) texts.push(String((await this.message()).payload));
    return texts;
  }

  /** Fails if another packet comes first. */
  async ping(): Promise<void> {
    await this.send({ cmd: 'pingreq' }).next('pingresp');
  }

  /** The reason code with which the server closes the connection. */
  async closure(): Promise<number | undefined> {
    const { reasonCode } = await this.next('disconnect');
    await this.next('end');
    return reasonCode;
  }

  async disconnect(): Promise<void> {
    await this.send({ cmd: 'disconnect', reasonCode: 0 }).next('end');
  }
}
