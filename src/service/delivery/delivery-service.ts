/** The consuming operations of one session: `service.delivery`. Any thread of any node. */
import { groupBy } from '../../base/group-by.js';
import type { TopicImage } from '../../control/image/image.js';
import type { ConsumerRole } from '../../control/image/subscription-image.js';
import { queueSubscription } from '../../control/image/topology/lookup.js';
import type { Queue } from '../../control/image/topology/topology-types.js';
import type { Disposition } from '../../delivery/dispatcher-calls.js';
import type { Subscription } from '../../delivery/subscription.js';
import { AccessDenied } from '../access/access.js';
import type { Backend } from '../backend.js';
import { awaitDeadLetters } from './await-dead-letters.js';
import type { SettleResult } from './delivery-types.js';
import { LogConsumer, type LogConsumerOptions } from './log-consumer.js';
import { PartitionLeases } from './partition-leases.js';
import { PullConsumer } from './pull-consumer.js';
import { PushConsumer, type PushOptions } from './push-consumer.js';
import { parseReceipt, type Receipt } from './receipt.js';
import { Receive, type Received, type ReceiveOptions } from './receive.js';
import { RegisteredConsumer } from './registered-consumer.js';
import { settleMerged } from './settle-merged.js';
import { type SessionService, Subscriber } from './subscriber.js';
import { deliveryOf, dispatcherError } from './thread-delivery.js';

type Parsed = {
  readonly index: number;
  readonly receipt: Receipt;
  readonly disposition: Disposition;
};

export class DeliveryService {
  readonly #backend: Backend;
  readonly #service: SessionService;
  readonly #name: string | undefined;

  constructor(backend: Backend, service: SessionService, name?: string) {
    this.#backend = backend;
    this.#service = service;
    this.#name = name;
  }

  /** For a consumer with its own name in traces. The default is the connection's client name. */
  named(name: string | undefined): DeliveryService {
    return new DeliveryService(this.#backend, this.#service, name);
  }

  /** Why the session may not consume from the subscription, or null. */
  denial(subscription: Subscription): AccessDenied | null {
    const error = this.#subscriber(subscription).accessError();
    return error instanceof AccessDenied ? error : null;
  }

  /** @throws AccessDenied, or LograftError TIMED_OUT (ACLs loading), INVALID_REQUEST (selector) */
  consume(subscription: Subscription, options: PushOptions): PushConsumer {
    return new PushConsumer(this.#authorized(subscription), options);
  }

  /**
   * Like {@link consume}, for a consumer that is counted in the cluster's metadata until it is
   * cancelled or closed, or this node is fenced.
   */
  attach(
    subscription: Subscription,
    options: Omit<PushOptions, 'prefetch'>,
    role?: ConsumerRole,
  ): RegisteredConsumer {
    return new RegisteredConsumer(this.#authorized(subscription), options, role);
  }

  /** Throws like {@link consume}. */
  pull(subscription: Subscription, options: Pick<PushOptions, 'selector'> = {}): PullConsumer {
    return new PullConsumer(this.#authorized(subscription), options.selector);
  }

  /** Reads a topic of one partition without a subscription. Throws like {@link consume}. */
  readLog(topic: TopicImage, options: LogConsumerOptions): LogConsumer {
    this.#service.access.require('READ', 'TOPIC', topic.name);
    return new LogConsumer(this.#backend, this.#service, topic, options);
  }

  /** For a subscription that the session has consumed from. See {@link awaitDeadLetters}. */
  awaitDeadLetters(subscription: Subscription, waitMs: number): Promise<void> {
    const backend = this.#backend;
    return awaitDeadLetters(backend, subscription, backend.clock.monotonicMs() + waitMs);
  }

  /** Postpones the expiry of a queue that the session has just used. */
  touch(queue: Queue): void {
    if (queue.settings.expiresMs === undefined) return;
    const subscription = queueSubscription(this.#backend.image(), queue);
    if (subscription !== undefined) deliveryOf(this.#backend).consumers.touch(subscription);
  }

  /** For a front end that reads the records itself. Each operation is authorized. */
  leases(subscription: Subscription, partition: number): PartitionLeases {
    return new PartitionLeases(this.#subscriber(subscription), partition);
  }

  /** @throws AccessDenied, or LograftError NOT_FOUND, TIMED_OUT, CORRUPT */
  async receive(subscription: Subscription, options: ReceiveOptions): Promise<Received[]> {
    return new Receive(this.#authorized(subscription), options).run();
  }

  /**
   * Settles received messages, with one result per item. With `isRetry`, acknowledging a settled
   * message succeeds.
   * @throws AccessDenied, or LograftError NOT_FOUND, TIMED_OUT
   */
  async settle(
    subscription: Subscription,
    items: readonly { readonly receipt: string; readonly disposition: Disposition }[],
    isRetry = false,
  ): Promise<(SettleResult | 'malformed')[]> {
    const subscriber = this.#authorized(subscription);
    if (subscriber.isDeleted()) throw dispatcherError('UNKNOWN_SUBSCRIPTION');
    const results = new Array<SettleResult | 'malformed'>(items.length);
    const partitions = subscriber.partitionCount();
    const parsed: Parsed[] = [];
    items.forEach(({ receipt: text, disposition }, index) => {
      const receipt = parseReceipt(text);
      if (receipt === null) results[index] = 'malformed';
      else if (receipt.subscriptionId !== subscription.id) results[index] = 'foreign';
      else if (receipt.partition >= partitions) results[index] = 'malformed';
      else parsed.push({ index, receipt, disposition });
    });
    const groups = groupBy(parsed, ({ receipt }) => `${receipt.partition}:${receipt.consumerId}`);
    const settling = Array.from(groups.values(), async (group) => {
      const outcomes = await settleGroup(subscriber, group, isRetry);
      for (const [i, { index }] of group.entries()) results[index] = outcomes[i] as SettleResult;
    });
    await Promise.all(settling);
    return results;
  }

  #subscriber(subscription: Subscription): Subscriber {
    return new Subscriber(this.#backend, this.#service, subscription, this.#name);
  }

  #authorized(subscription: Subscription): Subscriber {
    const subscriber = this.#subscriber(subscription);
    subscriber.requireAccess();
    return subscriber;
  }
}

/** The receipts have the same partition and consumer id. */
function settleGroup(
  subscriber: Subscriber,
  group: readonly Parsed[],
  isRetry: boolean,
): Promise<readonly SettleResult[]> {
  const { partition, consumerId } = (group[0] as Parsed).receipt;
  const items = group.map(({ receipt: { offset, attempt, generation }, disposition }) => {
    return { run: { baseOffset: offset, count: 1, attempt, generation }, disposition };
  });
  const target = subscriber.target(partition);
  return new Promise((resolve) => {
    settleMerged(subscriber.thread.call, target, { consumerId, items, isRetry }, (outcomes) => {
      if (typeof outcomes !== 'string') resolve(outcomes);
      else resolve(items.map(() => (outcomes === 'INDEFINITE' ? 'UNAVAILABLE' : outcomes)));
    });
  });
}
