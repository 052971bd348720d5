/** One consumer of a queue or stream. After a cancellation it lives on until its last ack. */
import type { TopicId } from '../../../base/units.js';
import type { TopicImage } from '../../../control/image/image.js';
import { subject } from '../../../control/image/topology/refusals.js';
import type { Queue } from '../../../control/image/topology/topology-types.js';
import type { Subscription } from '../../../delivery/subscription.js';
import { AmqpError } from '../../../protocol/amqp/amqp-error.js';
import { textOf } from '../../../protocol/amqp/field-values.js';
import { SELECTOR_FAILED_TEXT } from '../../../service/delivery/consumer-selector.js';
import {
  type CloseReason,
  type Delivery,
  leaseIdOf,
} from '../../../service/delivery/delivery-types.js';
import type { LogConsumer, LogStart } from '../../../service/delivery/log-consumer.js';
import type { RegisteredConsumer } from '../../../service/delivery/registered-consumer.js';
import type { SharedPrefetch } from '../../../service/delivery/shared-prefetch.js';
import { RETURNED } from '../../../service/delivery/undelivered.js';
import { waitAtMost } from '../../../service/wait-at-most.js';
import type { Channel } from '../handler.js';
import type { ConsumeArguments } from './consume-arguments.js';
import { outgoingMessage } from './outgoing.js';
import { ACK, type Holder, Unacked } from './unacked.js';

const CATCH_UP_MS_MAX = 2_000;

type ConsumerOptions = ConsumeArguments & {
  readonly tag: string;
  readonly queue: Queue;
  readonly noAck: boolean;
  readonly exclusive: boolean;
  readonly shared: SharedPrefetch;
  /** The queue has been deleted. */
  onCancelled(): void;
  onClosed(): void;
};

export class QueueConsumer implements Holder {
  readonly source: RegisteredConsumer | LogConsumer;
  readonly topicId: TopicId;
  readonly timeoutMs: number | undefined;
  /** Rejects if the consumer is refused. */
  readonly opened: Promise<void>;
  unackedCount = 0;
  readonly #channel: Channel;
  readonly #options: ConsumerOptions;
  readonly #unacked: Unacked;
  #state: 'opening' | 'consuming' | 'cancelled' = 'opening';
  #endedWhileOpening: CloseReason | null = null;
  #closed: Promise<void> | null = null;

  /** `from` is a topic if `options.start` is set. */
  constructor(channel: Channel, from: Subscription | TopicImage, options: ConsumerOptions) {
    const { queue, priority, start, noAck } = options;
    const { delivery } = channel.service;
    const callbacks = {
      isCongested: () => channel.connection.isCongested,
      onMessages: this.#send.bind(this),
      onClosed: this.#end.bind(this),
    };
    this.#channel = channel;
    this.#options = options;
    this.#unacked = channel.part(Unacked);
    this.topicId = queue.topicId;
    this.timeoutMs = queue.settings.consumerTimeoutMs;
    if ('partitions' in from) {
      const onError = (error: unknown) => channel.fail(error);
      const log = delivery.readLog(from, { ...callbacks, onError });
      this.source = log;
      this.opened = log.open(start as LogStart);
    } else {
      const shared = noAck ? undefined : options.shared;
      // AMQP cannot take a delivery back, so the tag of a lost lease stays valid.
      const push = { ...callbacks, leaseMs: null, priority, shared, onExpired: () => {} };
      const consumer = delivery.named(options.tag).attach(from, push, this.#role());
      this.source = consumer;
      this.opened = this.#register(consumer);
    }
  }

  /** Follows consume-ok. As in RabbitMQ, the first deliveries precede the next command. */
  async start(prefetch: number): Promise<void> {
    this.#state = 'consuming';
    if (this.#endedWhileOpening !== null) return this.#end(this.#endedWhileOpening);
    this.setPrefetch(prefetch);
    if (!('catchUp' in this.source)) return;
    await waitAtMost(this.#channel.service.clock, this.source.catchUp(), CATCH_UP_MS_MAX);
  }

  setPrefetch(prefetch: number): void {
    if (this.#state !== 'consuming') return;
    this.source.setPrefetch(this.#options.noAck ? Infinity : prefetch);
  }

  cancel(): Promise<void> {
    this.#state = 'cancelled';
    return this.unackedCount === 0 ? this.close() : this.source.cancel();
  }

  onEmpty(): void {
    if (this.#state === 'cancelled') this.#channel.service.boundary.watch(this.close());
  }

  /** Requeues the unacknowledged messages. */
  close(): Promise<void> {
    this.#state = 'cancelled';
    this.#closed ??= this.source.close().then(this.#options.onClosed);
    return this.#closed;
  }

  #role() {
    const { queue, exclusive, priority } = this.#options;
    if (!queue.settings.isSingleActiveConsumer) {
      return exclusive ? { isExclusive: true } : undefined;
    }
    if (exclusive) throw this.#inExclusiveUse();
    // As in RabbitMQ, only a quorum queue chooses its active consumer by priority.
    return { rank: queue.type === 'quorum' ? priority : 0 };
  }

  async #register(consumer: RegisteredConsumer): Promise<void> {
    const result = await consumer.registered;
    if (result === 'in-use') throw this.#inExclusiveUse();
    if (result === 'deleted') throw new AmqpError('NOT_FOUND', `no ${this.#queueName}`);
    if (result === 'ok') return;
    throw new AmqpError('INTERNAL_ERROR', `no controller to add a consumer to ${this.#queueName}`);
  }

  get #queueName(): string {
    return subject('queue', this.#options.queue);
  }

  #inExclusiveUse(): AmqpError {
    return new AmqpError('ACCESS_REFUSED', `${this.#queueName} in exclusive use`);
  }

  #send(deliveries: readonly Delivery[]): void {
    const channel = this.#channel;
    const { source } = this;
    const { tag: consumerTag, queue, noAck, start, filter } = this.#options;
    const nowMs = channel.service.clock.monotonicMs();
    for (const delivery of deliveries) {
      if (!channel.isOpen) {
        source.settle(leaseIdOf(delivery), RETURNED);
        continue;
      }
      const message = outgoingMessage(channel, queue, delivery, start !== null);
      const isWanted =
        filter?.has(textOf(message.properties.headers?.get('x-stream-filter-value'))) ?? true;
      if (noAck || !isWanted) source.settle(leaseIdOf(delivery), ACK);
      if (!isWanted) continue;
      const { exchange, routingKey, rawProperties, body } = message;
      const deliveryTag = noAck
        ? this.#unacked.nextTag()
        : this.#unacked.add(this, delivery, nowMs);
      const redelivered = delivery.attempt > 1;
      const args = { consumerTag, deliveryTag, redelivered, exchange, routingKey };
      channel.sendContent('basic.deliver', args, rawProperties, body);
    }
    if (!channel.isOpen || channel.connection.isCongested) source.pause();
  }

  #end(reason: CloseReason): void {
    const channel = this.#channel;
    if (this.#state === 'opening') {
      this.#endedWhileOpening = reason;
    } else if (reason === 'deleted') {
      if (this.#state === 'consuming') this.#options.onCancelled();
      this.#channel.service.boundary.watch(this.close());
    } else if (reason === 'selector-failed') {
      channel.fail(new AmqpError('PRECONDITION_FAILED', SELECTOR_FAILED_TEXT));
    } else if (reason === 'fenced') {
      channel.fail(
        new AmqpError('CONNECTION_FORCED', 'this node has lost contact with the cluster'),
      );
    } else {
      const { user } = channel.connection;
      const detail = `read access to ${this.#queueName} refused for user '${user}'`;
      channel.fail(new AmqpError('ACCESS_REFUSED', detail));
    }
  }
}
