/** Leases a consumer's messages from one or several subscriptions, within one limit. */
import { attachedConsumers } from '../../control/image/consumers.js';
import type { ConsumerRole } from '../../control/image/subscription-image.js';
import type { Disposition } from '../../delivery/dispatcher-calls.js';
import type { Subscription, SubscriptionId } from '../../delivery/subscription.js';
import type { LogRecord } from '../../records/records.js';
import type { Backend } from '../backend.js';
import type { DeliveryService } from '../delivery/delivery-service.js';
import { type CloseReason, type Delivery, leaseIdOf } from '../delivery/delivery-types.js';
import type { RegisteredConsumer } from '../delivery/registered-consumer.js';
import { SharedPrefetch } from '../delivery/shared-prefetch.js';
import { DELETED } from '../delivery/undelivered.js';
import { type Destination, describe, invalid } from './destination.js';
import { cutOff, DestinationError, selectorFailed } from './destination-error.js';
import { watchMetadata } from './metadata-watch.js';
import { EXPIRED_CAUSE, isExpired } from './record-mapping.js';
import type { Held, Item, Sink, Source } from './source.js';

/** For AMQP's sake, a dispatcher leases a message that has just expired to a waiting consumer. */
const EXPIRED: Disposition = { kind: 'reject', detail: EXPIRED_CAUSE };

/** A subscription that the session may read. */
export type Feed = {
  /** For errors. */
  readonly destination: Destination;
  readonly subscription: Subscription;
  readonly delivery: DeliveryService;
  readonly isTopic: boolean;
  /** Null for a record that the session may not read. */
  destinationOf(record: LogRecord): Destination | null;
  readonly role?: ConsumerRole | undefined;
  readonly selector?: string | undefined;
};

type Member = {
  readonly feed: Feed;
  readonly consumer: RegisteredConsumer;
  /** Found by a wildcard, so its end is not the consumer's. */
  readonly isOptional: boolean;
  isStandingBy: boolean | null;
};

export class LeaseSource implements Source {
  readonly #backend: Backend;
  readonly #sink: Sink;
  readonly #priority: number;
  readonly #shared = new SharedPrefetch();
  readonly #members = new Map<SubscriptionId, Member>();
  readonly #stopWatching: () => void;
  #discover: (() => Feed[]) | null = null;
  #isPaused = false;

  constructor(backend: Backend, sink: Sink, priority: number) {
    this.#backend = backend;
    this.#sink = sink;
    this.#priority = priority;
    this.#shared.setLimit(0);
    this.#stopWatching = watchMetadata(
      backend,
      sink.boundary.guard(() => this.#onMetadata()),
    );
  }

  /** `discover` runs now and after each change of the metadata. Closes itself if it fails. */
  async open(feeds: readonly Feed[], discover: (() => Feed[]) | null): Promise<this> {
    try {
      const members = feeds.flatMap((feed) => this.#add(feed, false) ?? []);
      this.#discover = discover;
      this.#onMetadata();
      await Promise.all(members.map(registered));
      return this;
    } catch (error) {
      this.#sink.boundary.watch(this.close());
      throw error;
    }
  }

  setLimit(limit: number): void {
    this.#shared.setLimit(limit);
  }

  pause(): void {
    this.#isPaused = true;
    for (const { consumer } of this.#members.values()) consumer.pause();
  }

  resume(): void {
    this.#isPaused = false;
    for (const { consumer } of this.#members.values()) consumer.resume();
  }

  catchUp(): Promise<unknown> {
    return this.#all((consumer) => consumer.catchUp());
  }

  settle(held: Held | null, disposition: Disposition, done: () => void): void {
    if (!held?.consumer.settle(held.lease, disposition, done)) done();
  }

  cancel(): Promise<unknown> {
    this.#stopWatching();
    return this.#all((consumer) => consumer.cancel());
  }

  close(): Promise<unknown> {
    this.#stopWatching();
    return this.#all((consumer) => consumer.close());
  }

  #all(call: (consumer: RegisteredConsumer) => Promise<void>): Promise<unknown> {
    return Promise.all(Array.from(this.#members.values(), ({ consumer }) => call(consumer)));
  }

  #add(feed: Feed, isOptional: boolean): Member | null {
    const { subscription, delivery, role, selector } = feed;
    if (this.#members.has(subscription.id)) return null;
    const options = {
      leaseMs: null,
      shared: this.#shared,
      priority: this.#priority,
      selector,
      isCongested: this.#sink.isCongested,
      onMessages: (deliveries: readonly Delivery[]) => this.#deliver(member, deliveries),
      // These protocols cannot take a delivery back. Its settlement will have no effect.
      onExpired: () => {},
      onClosed: (reason: CloseReason) => this.#end(member, reason),
    };
    const consumer = delivery.attach(subscription, options, role);
    const member: Member = { feed, consumer, isOptional, isStandingBy: null };
    this.#members.set(subscription.id, member);
    if (this.#isPaused) consumer.pause();
    return member;
  }

  #onMetadata(): void {
    for (const feed of this.#discover?.() ?? []) {
      const member = this.#add(feed, true);
      this.#sink.boundary.watch(
        member?.consumer.registered.then((result) => {
          if (result === 'in-use') this.#remove(member);
        }),
      );
    }
    const image = this.#backend.image();
    for (const member of this.#members.values()) {
      const { feed, consumer } = member;
      // In ActiveMQ an exclusive consumer also displaces the ordinary ones.
      const isStandingBy =
        feed.role === undefined &&
        attachedConsumers(image, feed.subscription.id).some(
          ({ rank, isExclusive }) => rank !== undefined || isExclusive,
        );
      if (isStandingBy !== member.isStandingBy) consumer.setPrefetch(isStandingBy ? 0 : Infinity);
      member.isStandingBy = isStandingBy;
    }
  }

  #deliver({ feed, consumer }: Member, deliveries: readonly Delivery[]): void {
    const { isTopic, subscription } = feed;
    const { topicId } = subscription;
    const nowMs = this.#backend.clock.wallMs();
    const items: Item[] = [];
    for (const delivery of deliveries) {
      const { partition, record, attempt } = delivery;
      const destination = feed.destinationOf(record);
      const held = { consumer, lease: leaseIdOf(delivery) };
      const redeliveryCount = attempt - 1;
      if (destination === null) consumer.settle(held.lease, DELETED);
      else if (isExpired(record, nowMs)) consumer.settle(held.lease, EXPIRED);
      else items.push({ topicId, partition, record, destination, isTopic, redeliveryCount, held });
    }
    if (items.length > 0) this.#sink.onItems(items);
  }

  #end(member: Member, reason: CloseReason): void {
    if (member.isOptional && (reason === 'deleted' || reason === 'not-authorized'))
      this.#remove(member);
    else this.#sink.onClosed(closeError(member.feed.destination, reason));
  }

  #remove({ feed, consumer }: Member): void {
    this.#members.delete(feed.subscription.id);
    this.#sink.boundary.watch(consumer.close());
  }
}

function closeError(destination: Destination, reason: CloseReason): DestinationError {
  if (reason === 'deleted') return invalid(destination, 'it has been deleted');
  if (reason === 'fenced') return cutOff();
  if (reason === 'selector-failed') return selectorFailed();
  const message = `the permission to read ${describe(destination)} has been revoked`;
  return new DestinationError('security', message);
}

async function registered({ feed: { destination }, consumer }: Member): Promise<void> {
  const result = await consumer.registered;
  if (result === 'ok') return;
  if (result === 'deleted') throw closeError(destination, result);
  if (result === 'unavailable') throw new DestinationError(result, 'the cluster has no controller');
  const message = `the subscription on ${describe(destination)} is in use by another consumer`;
  throw new DestinationError('illegal-state', message);
}
