/**
 * One client's `$queue` and `$share` subscriptions. Their messages are leased, so what the client
 * has not acknowledged goes to any consumer when the connection ends. That is QoS 1 at most.
 */
import { lastHeader, TTL_HEADER } from '../../delivery/attributes.js';
import { nameOfKey } from '../../delivery/filter/topic-patterns.js';
import { readJmsNumbers } from '../../delivery/jms-headers.js';
import type { LogRecord } from '../../records/records.js';
import type { Consumer, Received } from '../../service/destinations/consumer-types.js';
import { hasRetainFlag, qosOf } from '../../service/mqtt/session-headers.js';
import type { NewSubscription } from '../../service/mqtt/session-types.js';
import type { Client } from './client.js';
import { contentOf, secondsUntil } from './record-mapping.js';
import { isQueue, sharedSourceOf } from './topic-names.js';

const ACK = { kind: 'ack' } as const;
const TOO_LARGE = { kind: 'poison', cause: "larger than an MQTT client's packet limit" } as const;

/** `received.record` is valid only while it is being handed over. */
type Leased = { readonly received: Received; readonly record: LogRecord };

type Subscription = {
  options: NewSubscription;
  readonly consumer: Consumer;
  /** These wait for the session's window or the socket. */
  readonly waiting: Leased[];
  /** The sequence of the last message that was sent. */
  lastSent: number;
  inFlightCount: number;
};

export class SharedSubscriptions {
  readonly #client: Client;
  readonly #prefetch: number;
  /** By filter. The one that has waited longest for a turn is first. */
  readonly #subscriptions = new Map<string, Subscription>();
  /** By packet id. */
  readonly #inFlight = new Map<number, { subscription: Subscription; received: Received }>();
  readonly #closing = new Set<Promise<void>>();
  #isStopped = false;

  constructor(client: Client, prefetch: number) {
    this.#client = client;
    this.#prefetch = prefetch;
  }

  /** A new subscription delivers nothing until {@link start}. */
  async add(options: NewSubscription): Promise<void> {
    const existing = this.#subscriptions.get(options.pattern);
    if (existing !== undefined) {
      existing.options = options;
      return;
    }
    const { destination, shareName } = sharedSourceOf(options.pattern);
    const { destinations, connection } = this.#client;
    const waiting: Leased[] = [];
    const consumer = await destinations.consume(destination, {
      shareName,
      onMessages: (messages) => {
        for (const received of messages) waiting.push({ received, record: received.record });
        this.send();
      },
      onClosed: (error) => connection.fail(error),
    });
    const subscription = { options, consumer, waiting, lastSent: 0, inFlightCount: 0 };
    this.#subscriptions.set(options.pattern, subscription);
  }

  start(): void {
    if (this.#isStopped) return;
    for (const { consumer } of this.#subscriptions.values()) consumer.setPrefetch(this.#prefetch);
  }

  /** The client can still acknowledge what it has received [MQTT-3.10.4-3]. */
  async remove(filter: string): Promise<void> {
    const subscription = this.#subscriptions.get(filter);
    if (subscription === undefined) return;
    this.#subscriptions.delete(filter);
    subscription.consumer.pause();
    if (subscription.inFlightCount === 0) await this.#close(subscription, true);
  }

  /** Whatever the reason code, no other subscriber gets the message [MQTT-4.8.2-6]. */
  onAck(packetId: number): void {
    const sent = this.#inFlight.get(packetId);
    if (sent === undefined) return;
    const { subscription, received } = sent;
    this.#inFlight.delete(packetId);
    subscription.consumer.settle(received, ACK);
    const isRemoved = this.#subscriptions.get(subscription.options.pattern) !== subscription;
    if (--subscription.inFlightCount === 0 && isRemoved)
      this.#client.service.boundary.watch(this.#close(subscription, true));
  }

  /** Sends as many waiting messages as the window and the socket take. */
  send(): void {
    const { output } = this.#client.connection;
    for (const [filter, subscription] of this.#subscriptions) {
      const [next] = subscription.waiting;
      if (next === undefined) continue;
      if (this.#isStopped || output.isCongested || !this.#sendOne(subscription, next)) return;
      subscription.waiting.shift();
      // The iteration reaches it again, after the others.
      this.#subscriptions.delete(filter);
      this.#subscriptions.set(filter, subscription);
    }
  }

  stop(): void {
    this.#isStopped = true;
    for (const { consumer } of this.#subscriptions.values()) consumer.pause();
  }

  /** Never rejects. */
  async close(isSessionEnding: boolean): Promise<void> {
    // An unsubscribed one stays open while it has messages in flight.
    const inFlight = Array.from(this.#inFlight.values(), ({ subscription }) => subscription);
    for (const subscription of new Set([...this.#subscriptions.values(), ...inFlight])) {
      const isSubscribed = this.#subscriptions.has(subscription.options.pattern);
      this.#client.service.boundary.watch(
        this.#close(subscription, isSessionEnding || !isSubscribed),
      );
    }
    await Promise.all(this.#closing);
  }

  #close(subscription: Subscription, isLeaving: boolean): Promise<void> {
    const closed = this.#end(subscription, isLeaving).finally(() => this.#closing.delete(closed));
    this.#closing.add(closed);
    return closed;
  }

  async #end({ options, consumer, lastSent }: Subscription, isLeaving: boolean): Promise<void> {
    const { destination, shareName } = sharedSourceOf(options.pattern);
    await consumer.close(({ sequence }) => sequence <= lastSent);
    if (!isLeaving || shareName === null) return;
    try {
      await this.#client.destinations.leaveShare(destination, shareName);
    } catch (error) {
      this.#client.connection.report(error);
    }
  }

  /** Returns false if the window is full. */
  #sendOne(subscription: Subscription, { received, record }: Leased): boolean {
    const { connection, session, service } = this.#client;
    const { output } = connection;
    const { options, consumer } = subscription;
    const qos = options.qos === 0 || qosOf(record.headers) === 0 ? 0 : 1;
    const packetId = qos === 0 ? 0 : session.reserve();
    if (packetId === null) return false;
    const content = isQueue(options.pattern)
      ? contentOf(options.pattern, record, output.version, record.key)
      : contentOf(nameOfKey(record.key), record, output.version);
    const expires = lastHeader(record.headers, TTL_HEADER) !== null;
    const expiresAtMs = expires ? readJmsNumbers(record).expiration : 0;
    const isSent = output.publish(content, {
      qos,
      packetId,
      isRetain: options.isRetainAsPublished === true && hasRetainFlag(record.headers),
      isDuplicate: false,
      subscriptionIds: options.identifier === undefined ? [] : [options.identifier],
      expirySeconds: expiresAtMs === 0 ? null : secondsUntil(expiresAtMs, service.clock.wallMs()),
    });
    subscription.lastSent = received.sequence;
    if (isSent && qos === 1) {
      subscription.inFlightCount++;
      this.#inFlight.set(packetId, { subscription, received });
    } else {
      consumer.settle(received, isSent ? ACK : TOO_LARGE);
      if (qos === 1) session.onAck(packetId);
    }
    return true;
  }
}
