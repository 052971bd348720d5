/** The frames between CONNECT and DISCONNECT, as calls to `service.destinations`. Shard thread. */
import type { Clock } from '../../base/clock.js';
import type { Received } from '../../service/destinations/consumer-types.js';
import type { DestinationClient } from '../../service/destinations/destination-client.js';
import { DestinationError } from '../../service/destinations/destination-error.js';
import type { Transaction } from '../../service/destinations/transaction.js';
import { type Frame, ProtocolError, quoted } from './codec/frame.js';
import type { ClientFrame } from './codec/frame-parser.js';
import { requiredHeader } from './codec/headers.js';
import { DestinationNames } from './destination-names.js';
import { messageOf } from './message-mapping.js';
import type { Done } from './responses.js';
import { ACK, durableNameOf, type Peer, Subscription } from './subscription.js';

const NACK = { kind: 'poison', cause: 'NACK from a STOMP client' } as const;

type Delivery = { readonly subscription: Subscription; readonly received: Received };

export class StompSession {
  readonly client: DestinationClient;
  readonly #peer: Peer;
  readonly #clock: Clock;
  readonly #names: DestinationNames;
  /** By number. */
  readonly #subscriptions = new Map<number, Subscription>();
  readonly #subscriptionsById = new Map<string, Subscription>();
  readonly #transactions = new Map<string, Transaction>();
  #subscriptionCount = 0;
  #isDelivering = true;

  constructor(client: DestinationClient, peer: Peer, clock: Clock) {
    this.client = client;
    this.#peer = peer;
    this.#clock = clock;
    this.#names = new DestinationNames(client);
  }

  /**
   * Calls `done`, unless it throws or rejects. The next frame must wait for a returned promise,
   * but not for `done`.
   */
  handle(frame: ClientFrame, done: Done): Promise<void> | void {
    const { command, headers } = frame;
    const creating =
      command === 'SEND' || command === 'SUBSCRIBE'
        ? (this.#names.createMissing(headers.get('destination')) ??
          this.#names.createMissing(headers.get('reply-to')))
        : null;
    if (creating !== null) {
      const onError = (error: unknown) => {
        // Its transaction must not commit without this frame.
        if (headers.has('transaction')) this.#takeTransaction(frame).rollback();
        throw error;
      };
      return creating.then(() => this.handle(frame, done), onError);
    }
    switch (command) {
      case 'SEND':
        return this.#send(frame, done);
      case 'ACK':
      case 'NACK':
        return this.#acknowledge(frame, done);
      case 'SUBSCRIBE':
        return this.#subscribe(frame, done);
      case 'UNSUBSCRIBE':
        return this.#unsubscribe(frame).then(() => done(null));
      case 'BEGIN':
        this.#begin(requiredHeader(frame, 'transaction'));
        return done(null);
      case 'COMMIT':
        return this.#takeTransaction(frame)
          .commit()
          .then(() => done(null));
      case 'ABORT':
        this.#takeTransaction(frame).rollback();
        return done(null);
      default:
        throw new ProtocolError(`${command} on a connection that is already connected`);
    }
  }

  resumeDeliveries(): void {
    if (!this.#isDelivering) return;
    for (const { consumer } of this.#subscriptions.values()) consumer.resume();
  }

  /** For good: a client that is leaving would lose what is acknowledged automatically. */
  stopDeliveries(): void {
    this.#isDelivering = false;
    for (const { consumer } of this.#subscriptions.values()) consumer.pause();
  }

  #send(frame: Frame, done: Done): void {
    const destination = this.#names.parse(requiredHeader(frame, 'destination'));
    const id = this.client.newMessageId();
    const message = messageOf(frame, id, this.#clock.wallMs(), this.#names);
    const transaction = this.#transactionOf(frame);
    if (transaction === null) return this.client.send(destination, message, done);
    // A view would keep the whole input buffer until the commit.
    transaction.send(destination, { ...message, body: new Uint8Array(frame.body) });
    done(null);
  }

  #acknowledge(frame: Frame, done: Done): void {
    const isAck = frame.command === 'ACK';
    if (!isAck && this.#peer.version === '1.0') throw new ProtocolError('STOMP 1.0 has no NACK');
    const { subscription, received } = this.#deliveryOf(frame);
    const transaction = this.#transactionOf(frame);
    const { consumer, isCumulative } = subscription;
    const settlement = isAck ? ACK : NACK;
    // As in ActiveMQ, a NACK rejects one message in every mode.
    for (const each of isAck && isCumulative ? subscription.upTo(received) : [received]) {
      if (transaction === null) consumer.settle(each, settlement);
      else transaction.settle(consumer, each, settlement);
    }
    if (transaction !== null || !frame.headers.has('receipt')) done(null);
    else this.client.boundary.watch(this.client.flush().then(() => done(null), done));
  }

  #deliveryOf(frame: Frame): Delivery {
    const { version } = this.#peer;
    const id = requiredHeader(frame, version === '1.2' ? 'id' : 'message-id');
    const [, number, sequence] = (version === '1.2' && /^(\d+)-(\d+)$/.exec(id)) || [];
    const subscriptionId =
      version === '1.1' ? requiredHeader(frame, 'subscription') : frame.headers.get('subscription');
    let candidates: Iterable<Subscription | undefined> = this.#subscriptions.values();
    if (number !== undefined) candidates = [this.#subscriptions.get(Number(number))];
    else if (subscriptionId !== undefined)
      candidates = [this.#subscriptionsById.get(subscriptionId)];
    for (const subscription of candidates) {
      if (subscription === undefined) continue;
      const { unsettled } = subscription.consumer;
      const received =
        number === undefined ? subscription.find(id) : unsettled.get(Number(sequence));
      if (received !== undefined) return { subscription, received };
    }
    throw refusal(`unexpected ${frame.command}: no message ${quoted(id)} awaits one`);
  }

  async #subscribe(frame: Frame, done: Done): Promise<void> {
    const subscription = new Subscription(
      frame,
      ++this.#subscriptionCount,
      this.#peer,
      this.#names,
    );
    const { id, number } = subscription;
    if (id !== null && this.#subscriptionsById.has(id)) {
      throw refusal(`the subscription id ${quoted(id)} is in use`);
    }
    await subscription.open(this.client);
    this.#subscriptions.set(number, subscription);
    if (id !== null) this.#subscriptionsById.set(id, subscription);
    // The receipt precedes the first message.
    done(null, () => {
      if (this.#isDelivering && this.#subscriptions.has(number)) subscription.start();
    });
  }

  /** With the name of a durable subscription it deletes that, whether it is active or not. */
  async #unsubscribe(frame: Frame): Promise<void> {
    const durableName = durableNameOf(frame.headers);
    const subscription = this.#subscriptionOf(frame, durableName);
    if (subscription !== undefined) {
      this.#subscriptions.delete(subscription.number);
      if (subscription.id !== null) this.#subscriptionsById.delete(subscription.id);
      await subscription.consumer.close();
    }
    if (durableName !== null) await this.client.unsubscribe(durableName);
    else if (subscription === undefined) throw refusal('no subscription matched');
  }

  #subscriptionOf(frame: Frame, durableName: string | null): Subscription | undefined {
    const find = (matches: (it: Subscription) => boolean) =>
      [...this.#subscriptions.values()].find(matches);
    if (durableName !== null) return find((it) => it.durableName === durableName);
    if (this.#peer.version !== '1.0' || frame.headers.has('id')) {
      return this.#subscriptionsById.get(requiredHeader(frame, 'id'));
    }
    const destination = requiredHeader(frame, 'destination');
    return find((it) => it.destinationText === destination);
  }

  #begin(name: string): void {
    if (this.#transactions.has(name)) throw refusal(`the transaction ${quoted(name)} is open`);
    this.#transactions.set(name, this.client.begin());
  }

  #transactionOf({ headers }: Frame): Transaction | null {
    const name = headers.get('transaction');
    if (name === undefined) return null;
    const transaction = this.#transactions.get(name);
    if (transaction === undefined) throw refusal(`invalid transaction id ${quoted(name)}`);
    return transaction;
  }

  #takeTransaction(frame: Frame): Transaction {
    const name = requiredHeader(frame, 'transaction');
    const transaction = this.#transactionOf(frame) as Transaction;
    this.#transactions.delete(name);
    return transaction;
  }
}

/** As in ActiveMQ, the connection stays open. */
function refusal(reason: string): DestinationError {
  return new DestinationError('illegal-state', reason);
}
