/**
 * The clients of the mqtt profile: the devices of `mqtt-devices.ts`, and subscribers with QoS 2.
 * These move their sessions from node to node, often without closing the old connection.
 * Q2: each confirmed message comes once, in order.
 */
import { LograftError } from '#src/base/errors.js';
import type { MqttSession } from '#src/service/mqtt/mqtt-session.js';
import type { OutgoingPublish, SessionListener } from '#src/service/mqtt/session-types.js';
import type { TopicMessage } from '#src/service/pubsub/pubsub-types.js';
import type { ShardService } from '#src/service/service.js';
import { Violation } from '../world.js';
import type { BrokerNode } from './broker-node.js';
import { ServiceClient } from './delivery/service-client.js';
import type { ClientContext } from './kafka-client.js';
import { Device, decodeStatus, STATUS_PATTERN } from './mqtt-devices.js';
import { eventually, sleep, within } from './tasks.js';

const NAME = 'a/b';
const CLIENTS = 3;
const DEVICES = 4;

export class MqttWorkload {
  readonly #context: ClientContext;
  readonly #client: ServiceClient;
  readonly #subscribers: Subscriber[];
  readonly #confirmed: number[] = [];
  readonly #devices: Device[];
  #publishing: Promise<unknown> = Promise.resolve();

  constructor(context: ClientContext, nodes: readonly BrokerNode[]) {
    this.#context = context;
    this.#client = new ServiceClient(context, nodes);
    this.#subscribers = Array.from(
      { length: CLIENTS },
      (_, index) => new Subscriber(context, this.#client, `client-${index}`),
    );
    this.#devices = Array.from({ length: DEVICES }, (_, i) => new Device(context, this.#client, i));
  }

  async start(): Promise<void> {
    for (const subscriber of this.#subscribers) await subscriber.subscribe();
    for (const subscriber of this.#subscribers) void subscriber.run();
    this.#publishing = Promise.all([this.#publish(), ...this.#devices.map((each) => each.run())]);
  }

  async finish(): Promise<void> {
    const { world } = this.#context;
    await within(world, 'L1', 'a publish', this.#publishing);
    await eventually(world, 'Q2', () => {
      for (const { clientId, received } of this.#subscribers) {
        const missing = this.#confirmed.find((value) => !received.has(value));
        if (missing !== undefined) return `${clientId} does not get message ${missing}`;
      }
      return undefined;
    });
    await within(world, 'L1', 'the check of the devices', this.#checkDevices());
  }

  async #checkDevices(): Promise<void> {
    const logged = await this.#client.retry((service) => this.#readLog(service));
    const retained = await this.#client.retry(({ pubsub }) => pubsub.retained(STATUS_PATTERN));
    for (const device of this.#devices) {
      const own = (messages: readonly TopicMessage[]) =>
        messages.filter(({ name }) => name === device.name).map(({ value }) => decodeStatus(value));
      const statuses = own(logged);
      if (statuses.some(({ id }) => id === undefined)) this.#context.world.branch('will-published');
      device.check(statuses, own(retained.messages)[0]);
    }
  }

  async #readLog({ pubsub }: ShardService): Promise<TopicMessage[]> {
    const messages: TopicMessage[] = [];
    const end = await pubsub.end();
    const subscriber = pubsub.subscriber({
      onMessage: (message) => messages.push(message),
      onClosed: (error) => void Promise.reject(error),
    });
    subscriber.subscribeFrom([{ pattern: STATUS_PATTERN, startOffset: 0 }], end);
    subscriber.resume();
    while (subscriber.position < end.offset) await sleep(this.#context.world, 50);
    return messages;
  }

  async #publish(): Promise<void> {
    const context = this.#context;
    for (let value = 0; context.phase !== 'stopped'; value++) {
      const publication = { name: NAME, value: Buffer.from(String(value)), headers: [] };
      const isConfirmed = await this.#client.call(
        ({ pubsub }) => new Promise((done) => pubsub.publish(publication, (error) => done(!error))),
      );
      if (isConfirmed) this.#confirmed.push(value);
      // A publish that failed may still be appended, at any later place.
      for (const subscriber of isConfirmed ? this.#subscribers : []) subscriber.checkOrder(value);
      await sleep(context.world, context.random.int(0, 40));
    }
  }
}

type Connection = {
  readonly node: BrokerNode;
  readonly service: ShardService;
  session: MqttSession | null;
  /** When the last packet arrives, in either direction. */
  busyUntilMs: number;
  isEnded: boolean;
};

class Subscriber {
  readonly clientId: string;
  /** Each message's place in the order of arrival. */
  readonly received = new Map<number, number>();
  readonly #context: ClientContext;
  readonly #client: ServiceClient;
  /** Between PUBLISH and PUBREL. */
  readonly #heldIds = new Set<number>();
  readonly #ordered: number[] = [];
  #lastPlace = -1;
  #current: Connection | null = null;

  constructor(context: ClientContext, client: ServiceClient, clientId: string) {
    this.#context = context;
    this.#client = client;
    this.clientId = clientId;
  }

  async subscribe(): Promise<void> {
    await this.#client.retry(async (service, node) => {
      const { session } = await this.#connect(service, node);
      return (await session?.subscribe([{ pattern: 'a/+', qos: 2 }]).catch(ifClosed)) ?? null;
    });
  }

  async run(): Promise<void> {
    const context = this.#context;
    const { world, random } = context;
    for (;;) {
      const old = this.#current;
      await sleep(world, random.int(50, 1_500));
      const isUp = old !== null && !old.isEnded && old.node.service === old.service;
      if (isUp && (context.phase === 'stopped' || random.chance(0.5))) continue;
      this.#current = null;
      if (isUp && random.chance(0.3)) old.node.turn(() => old.session?.close({ hasWill: false }));
      const next = await this.#client.retry((service, node) => this.#connect(service, node));
      if (!next.session?.isPresent) throw new Violation('Q2', `${this.clientId} lost its session`);
      this.#current = next;
      this.#send(next, (session) => session.start());
    }
  }

  /** Of the confirmed messages that have arrived so far. */
  checkOrder(confirmed: number): void {
    const ordered = this.#ordered;
    ordered.push(confirmed);
    while (this.received.has(ordered[0] ?? -1)) {
      const value = ordered.shift() as number;
      const place = this.received.get(value) as number;
      if (place < this.#lastPlace) throw new Violation('Q2', `message ${value} is out of order`);
      this.#lastPlace = place;
    }
  }

  async #connect(service: ShardService, node: BrokerNode): Promise<Connection> {
    const { world, random } = this.#context;
    const connection: Connection = { node, service, session: null, busyUntilMs: 0, isEnded: false };
    const listener: SessionListener = {
      sendPublish: (publish) => {
        this.#transmit(connection, () => this.#onPublish(connection, publish));
        return true;
      },
      sendRelease: (packetId) =>
        this.#transmit(connection, () => {
          this.#heldIds.delete(packetId);
          this.#send(connection, (session) => session.onComplete(packetId));
        }),
      onEnded: (reason) => {
        world.branch(`session-${reason}`);
        connection.isEnded = true;
      },
    };
    const options = {
      clientId: this.clientId,
      isCleanStart: false,
      expiryMs: Infinity,
      will: null,
    };
    const receiveMax = random.pick([1, 4, 100]);
    connection.session = await service.mqttSessions.connect({ ...options, receiveMax }, listener);
    return connection;
  }

  #onPublish(connection: Connection, { packetId, message, isDuplicate }: OutgoingPublish): void {
    const { world } = this.#context;
    const value = Number(Buffer.from(message.value ?? []).toString());
    world.note(`${this.clientId} gets message ${value} as packet ${packetId}`);
    if (isDuplicate) world.branch('publish-resent');
    if (!this.#heldIds.has(packetId)) {
      if (this.received.has(value)) {
        throw new Violation('Q2', `${this.clientId} gets message ${value} twice`);
      }
      this.received.set(value, this.received.size);
      this.#heldIds.add(packetId);
    }
    this.#send(connection, (session) => session.onReceived(packetId, false));
  }

  #send(connection: Connection, handle: (session: MqttSession) => unknown): void {
    const { node, service, session } = connection;
    this.#transmit(connection, () => {
      if (node.service === service && session !== null) node.turn(() => handle(session));
    });
  }

  /** Packets keep their order, and are lost once the client has left the connection. */
  #transmit(connection: Connection, arrive: () => void): void {
    const { world, random } = this.#context;
    connection.busyUntilMs =
      Math.max(connection.busyUntilMs, world.nowMs) + 0.1 + 3 * random.float();
    world.after(connection.busyUntilMs - world.nowMs, () => {
      if (this.#current === connection) arrive();
    });
  }
}

function ifClosed(error: unknown): null {
  if (error instanceof LograftError && error.code === 'CLOSED') return null;
  throw error;
}
