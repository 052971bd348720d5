/** The consumers and browsers of a connection. */
import type { Consumer, Received } from '../../service/destinations/consumer-types.js';
import type { DestinationClient } from '../../service/destinations/destination-client.js';
import { acknowledge, acknowledgeIn, deliveriesOf, isConsumed } from './acknowledgements.js';
import { watchAdvisories } from './advisories.js';
import { keyOf, type Structure } from './codec/structures.js';
import { DeliveryNumbers } from './delivery-numbers.js';
import { required, tooMany, unsupported } from './errors.js';
import type { Link } from './link.js';
import { fromDestination, fromMessage, toDestination } from './message-mapping.js';
import type { Transactions } from './transactions.js';

const CONSUMERS_MAX = 16_384;
/** A MessagePull's timeouts. */
const NO_WAIT = -1;
const NO_TIMEOUT = 0;

type ConsumerId = Structure<'ConsumerId'>;
type Entry = {
  readonly info: Structure<'ConsumerInfo'>;
  readonly sessionId: number;
  /** Null for advisories, which need no acks. */
  readonly consumer: Consumer | null;
  readonly close: (wasSeen: (received: Received) => boolean) => Promise<void> | void;
  prefetch: number;
};

export class Consumers {
  readonly #client: DestinationClient;
  readonly #link: Link;
  readonly #transactions: Transactions;
  readonly #numbers: DeliveryNumbers;
  readonly #entries = new Map<string, Entry>();

  constructor(
    client: DestinationClient,
    link: Link,
    transactions: Transactions,
    isReconnect: boolean,
  ) {
    this.#client = client;
    this.#link = link;
    this.#transactions = transactions;
    this.#numbers = new DeliveryNumbers(isReconnect);
  }

  async add(info: Structure<'ConsumerInfo'>): Promise<void> {
    const id = required(info.consumerId, 'consumer id');
    const { sessionId } = id;
    if (this.#entries.has(keyOf(id))) return;
    if (this.#entries.size >= CONSUMERS_MAX) throw tooMany('consumers', CONSUMERS_MAX);
    if (info.isNetworkSubscription) throw unsupported('networks of brokers');
    const cancel = watchAdvisories(this.#client, this.#link, id, toDestination(info.destination));
    const consumer = cancel === null ? await this.#consume(id, info) : null;
    const close: Entry['close'] = cancel ?? ((wasSeen) => consumer?.close(wasSeen));
    this.#entries.set(keyOf(id), { info, sessionId, consumer, close, prefetch: 0 });
    this.control(info);
  }

  /** A failover client restores its consumers without prefetch, and raises it when it is ready. */
  control({ consumerId, prefetch }: Structure<'ConsumerControl' | 'ConsumerInfo'>): void {
    const entry = this.#get(consumerId);
    if (entry === undefined) return;
    entry.prefetch = Math.max(0, prefetch);
    entry.consumer?.setPrefetch(entry.prefetch);
  }

  pull({ consumerId, timeout }: Structure<'MessagePull'>): void {
    const entry = this.#get(consumerId);
    if (entry?.prefetch !== 0) return;
    // A browser takes an empty dispatch for the end of the queue.
    const isEndless = timeout === NO_TIMEOUT || entry.info.isBrowser;
    const timeoutMs = isEndless ? Infinity : timeout <= NO_WAIT ? 0 : timeout;
    entry.consumer?.pull(timeoutMs, () => this.#sendNothing(entry.info));
  }

  acknowledge(ack: Structure<'MessageAck'>): void {
    const entry = this.#get(ack.consumerId);
    const isTransacted = ack.transactionId !== null && isConsumed(ack);
    const open = isTransacted ? this.#transactions.get(ack.transactionId) : null;
    if (entry === undefined && open !== null) open.failure ??= 'its consumer is closed';
    if (entry === undefined || entry.consumer === null) return;
    const { consumer, info } = entry;
    const deliveries = deliveriesOf(ack, consumer, this.#numbers);
    if (info.isBrowser) {
      for (const received of deliveries) consumer.settle(received, { kind: 'ack' });
    } else if (open === null) acknowledge(ack, consumer, deliveries);
    else acknowledgeIn(open, ack, consumer, deliveries);
  }

  resume(): void {
    for (const { consumer } of this.#entries.values()) consumer?.resume();
  }

  remove(id: ConsumerId, lastDelivered: number): Promise<void> {
    return this.#close([keyOf(id)], lastDelivered);
  }

  removeSession(sessionId: number, lastDelivered: number): Promise<void> {
    const entries = [...this.#entries].filter(([, entry]) => entry.sessionId === sessionId);
    const keys = entries.map(([key]) => key);
    return this.#close(keys, lastDelivered);
  }

  close(lastDelivered?: number): Promise<void> {
    return this.#close([...this.#entries.keys()], lastDelivered);
  }

  #consume(consumerId: ConsumerId, info: Structure<'ConsumerInfo'>): Promise<Consumer> {
    const link = this.#link;
    return this.#client.consume(toDestination(info.destination), {
      selector: info.selector,
      noLocal: info.isNoLocal,
      isExclusive: info.isExclusive,
      priority: info.priority,
      durableName: info.subscriptionName,
      isBrowser: info.isBrowser,
      isCongested: () => link.isCongested,
      onMessages: (messages) => {
        for (const received of messages) this.#dispatch(consumerId, received);
      },
      onEnd: () => this.#sendNothing(info),
      onClosed: (error) => {
        this.#entries.delete(keyOf(consumerId));
        if (error.reason === 'unavailable') return link.close(error);
        link.report(error);
        link.send({ kind: 'ConsumerControl', consumerId, isClose: true });
      },
    });
  }

  #dispatch(consumerId: ConsumerId, received: Received): void {
    this.#link.send({
      kind: 'MessageDispatch',
      consumerId,
      destination: fromDestination(received.destination),
      message: fromMessage(received, this.#numbers.assign(received)),
      redeliveryCounter: received.redeliveryCount,
    });
  }

  /** Ends a browse or a pull. */
  #sendNothing({ consumerId, destination }: Structure<'ConsumerInfo'>): void {
    this.#link.send({ kind: 'MessageDispatch', consumerId, destination });
  }

  #get(id: ConsumerId | null): Entry | undefined {
    return this.#entries.get(keyOf(required(id, 'consumer id')));
  }

  async #close(keys: readonly string[], lastDelivered: number | undefined): Promise<void> {
    const wasSeen = this.#numbers.seenUpTo(lastDelivered);
    const closing = keys.map((key) => this.#entries.get(key)?.close(wasSeen));
    for (const key of keys) this.#entries.delete(key);
    await Promise.all(closing);
  }
}
