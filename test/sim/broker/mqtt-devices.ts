/**
 * The publishers of the mqtt profile. Each has a retained will, publishes retained messages at
 * every QoS through the real front end, and moves from node to node, often without closing the old
 * connection. The log and the retained messages are checked at the end:
 *
 *     Q3  no will takes effect after a message of the client's later connection
 *     Q4  a will that is due is published once
 *     Q5  a confirmed message is in the log, and at QoS 2 only once, however often it was sent
 */
import type { Qos } from '#src/delivery/mqtt/session-calls.js';
import type { Connection } from '#src/frontend/mqtt/client.js';
import type { AckType } from '#src/frontend/mqtt/codec/packets.js';
import { toMqttError } from '#src/frontend/mqtt/errors.js';
import { OpenClient } from '#src/frontend/mqtt/open-client.js';
import type { ShardService } from '#src/service/service.js';
import { Violation } from '../world.js';
import type { BrokerNode } from './broker-node.js';
import type { ServiceClient } from './delivery/service-client.js';
import type { ClientContext } from './kafka-client.js';
import { sleep } from './tasks.js';

export const STATUS_PATTERN = 'status/+';
const QOS_LEVELS = [0, 1, 2] as const;
/** The first message on a connection is sent at once, as a device announces that it is online. */
const PAUSE_MS_MAX = 400;

/** The payload of a message, or without `id` of a will. `serial` counts the connections. */
export type Status = { readonly serial: number; readonly id?: number; readonly qos?: Qos };

type Link = {
  readonly serial: number;
  readonly node: BrokerNode;
  readonly service: ShardService;
  readonly client: OpenClient;
  isEnded: boolean;
};

/** Its packet id is that of its payload. */
type Pending = { readonly status: Required<Status>; isReleased: boolean };

export class Device {
  readonly name: string;
  readonly #context: ClientContext;
  readonly #client: ServiceClient;
  readonly #isPersistent: boolean;
  /** A connection that got no CONNACK may have been accepted at any later time. */
  readonly #accepted = new Set<number>();
  readonly #dueWills = new Set<number>();
  readonly #confirmed: Required<Status>[] = [];
  #link: Link | null = null;
  #pending: Pending | null = null;
  #lastSerial = 0;
  #lastId = 0;

  constructor(context: ClientContext, client: ServiceClient, index: number) {
    this.name = `status/${index}`;
    this.#context = context;
    this.#client = client;
    this.#isPersistent = index % 2 === 0;
  }

  /** Ends with a message that its last connection has confirmed. */
  async run(): Promise<void> {
    const context = this.#context;
    const { world, random } = context;
    while (context.phase !== 'stopped' || this.#confirmed.at(-1)?.serial !== this.#link?.serial) {
      const link = this.#link;
      if (link === null || !isUp(link) || (context.phase !== 'stopped' && random.chance(0.3))) {
        await this.#reconnect();
      } else if (this.#pending === null) {
        this.#publish(link);
      }
      await sleep(world, random.int(0, PAUSE_MS_MAX));
    }
  }

  /** `logged` has the device's records in log order. */
  check(logged: readonly Status[], retained: Status | undefined): void {
    const fail = (invariant: string, text: string): never => {
      throw new Violation(invariant, `${this.name}: ${text}`);
    };
    const isStale = ({ id, serial }: Status, newest: number): boolean =>
      id === undefined && serial < newest && this.#accepted.has(serial);
    const keys = new Set<string>();
    let newest = 0;
    for (const status of logged) {
      const { serial, id, qos } = status;
      const key = id === undefined ? `will ${serial}` : `message ${id}`;
      if (isStale(status, newest)) fail('Q3', `${key} follows a message of connection ${newest}`);
      if (keys.has(key) && id === undefined) fail('Q4', `${key} is published twice`);
      if (keys.has(key) && qos === 2) fail('Q5', `${key} is stored twice`);
      keys.add(key);
      if (id !== undefined) newest = Math.max(newest, serial);
    }
    const last = this.#confirmed.at(-1)?.serial ?? 0;
    if (retained === undefined) fail('Q5', 'no message is retained');
    else if (isStale(retained, last)) fail('Q3', `will ${retained.serial} is retained`);
    for (const serial of this.#dueWills) {
      if (serial < last && !keys.has(`will ${serial}`)) fail('Q4', `will ${serial} is missing`);
    }
    for (const { id } of this.#confirmed) {
      if (!keys.has(`message ${id}`)) fail('Q5', `message ${id} is missing`);
    }
  }

  async #reconnect(): Promise<void> {
    const { random } = this.#context;
    const old = this.#link;
    this.#link = null;
    if (old !== null && isUp(old) && random.chance(0.4)) {
      const hasWill = random.chance(0.7);
      if (!hasWill) this.#dueWills.delete(old.serial);
      old.isEnded = true;
      old.node.turn(() => old.client.close({ hasWill }));
    }
    const link = await this.#client.retry((service, node) => this.#connect(service, node));
    this.#link = link;
    this.#accepted.add(link.serial);
    if (!this.#hasDelay(link.serial)) this.#dueWills.add(link.serial);
    link.node.turn(() => isUp(link) && link.client.start());
    if (!this.#isPersistent) this.#pending = null;
    if (this.#pending === null) this.#publish(link);
    else this.#transmit(link, this.#pending);
  }

  /** Only a session that resumes can cancel a delayed will. */
  #hasDelay(serial: number): boolean {
    return this.#isPersistent && serial % 3 === 0;
  }

  async #connect(service: ShardService, node: BrokerNode): Promise<Link> {
    const { random } = this.#context;
    const serial = ++this.#lastSerial;
    const close = (): void => {
      if (!link.isEnded) void link.client.close({ hasWill: true });
      link.isEnded = true;
    };
    const output = {
      version: 4,
      ack: (type: AckType, packetId: number) => this.#onAck(link, type, packetId),
    };
    const report = (error: unknown) => toMqttError(error) ?? Promise.reject(error);
    const connection = { output, report, close, fail: close, resume: () => {} };
    const client = new OpenClient(connection as unknown as Connection, service, false);
    const link: Link = { serial, node, service, client, isEnded: false };
    const will = { name: this.name, value: encode({ serial }), headers: [], isRetained: true };
    const delayMs = this.#isPersistent && !this.#hasDelay(serial) ? 0 : random.pick([0, 5, 300]);
    await client.connect({
      clientId: this.name,
      isCleanStart: !this.#isPersistent,
      expiryMs: this.#isPersistent ? Infinity : 0,
      receiveMax: 1,
      will: { ...will, qos: random.pick(QOS_LEVELS), delayMs },
    });
    return link;
  }

  #publish(link: Link): void {
    const qos = this.#context.random.pick(QOS_LEVELS);
    const pending = { status: { serial: link.serial, id: ++this.#lastId, qos }, isReleased: false };
    if (qos > 0) this.#pending = pending;
    this.#transmit(link, pending);
  }

  #transmit(link: Link, { status, isReleased }: Pending): void {
    const { id: packetId, qos } = status;
    const message = { topic: this.name, payload: encode(status), isRetain: true, properties: {} };
    link.node.turn(() => {
      if (!isUp(link)) return;
      if (isReleased) link.client.acknowledge({ type: 'PUBREL', packetId, code: 0 });
      else link.client.publish({ type: 'PUBLISH', packetId, qos, ...message }, 50);
    });
  }

  #onAck(link: Link, type: AckType, packetId: number): void {
    const { world, random } = this.#context;
    world.after(3 * random.float(), () => {
      const pending = this.#pending;
      if (this.#link !== link || pending?.status.id !== packetId) return;
      if (pending.status.serial !== link.serial) world.branch('message-resent');
      if (type === 'PUBREC') {
        pending.isReleased = true;
        return this.#transmit(link, pending);
      }
      this.#confirmed.push(pending.status);
      this.#pending = null;
    });
  }
}

export function decodeStatus(value: Uint8Array | null): Status {
  return JSON.parse(Buffer.from(value ?? []).toString()) as Status;
}

function encode(status: Status): Buffer {
  return Buffer.from(JSON.stringify(status));
}

function isUp({ isEnded, node, service }: Link): boolean {
  return !isEnded && node.service === service;
}
