/** A channel's consumers and prefetch limits. */
import { randomUuid } from '../../../base/uuid.js';
import { subject } from '../../../control/image/topology/refusals.js';
import type { Queue } from '../../../control/image/topology/topology-types.js';
import { AmqpError } from '../../../protocol/amqp/amqp-error.js';
import type { Args } from '../../../protocol/amqp/methods.js';
import { SharedPrefetch } from '../../../service/delivery/shared-prefetch.js';
import { waitAtMost } from '../../../service/wait-at-most.js';
import { consumeReplies, REPLY_QUEUE } from '../direct-reply.js';
import type { Channel, Connection } from '../handler.js';
import { queueRef } from '../topology/queue-ref.js';
import { consumeArguments } from './consume-arguments.js';
import { QueueConsumer } from './queue-consumer.js';
import { Unacked } from './unacked.js';

const CONNECTION_CONSUMERS_MAX = 16_384;

const consumerCounts = new WeakMap<Connection, number>();

export class Consumers {
  readonly #channel: Channel;
  readonly #byTag = new Map<string, { cancel(): Promise<void> | void }>();
  /** Includes the cancelled consumers that still hold messages. */
  readonly #open = new Set<QueueConsumer>();
  readonly #shared = new SharedPrefetch();
  #prefetch = Infinity;

  constructor(channel: Channel) {
    this.#channel = channel;
  }

  /** As in RabbitMQ, a limit per consumer applies to later consumers and lifts a global one. */
  setPrefetch(count: number, isGlobal: boolean): void {
    const limit = count || Infinity;
    this.#shared.setLimit(isGlobal ? limit : Infinity);
    if (isGlobal) return;
    this.#prefetch = limit;
    // Celery raises the limit for each scheduled task that it holds, and stalls if that is ignored.
    if (this.#channel.connection.clientProduct !== 'py-amqp') return;
    for (const consumer of this.#open) consumer.setPrefetch(limit);
  }

  async consume(args: Args<'basic.consume'>): Promise<void> {
    const tag = args.consumerTag || `amq.ctag-${randomUuid()}`;
    if (this.#byTag.has(tag)) {
      throw new AmqpError('NOT_ALLOWED', `attempt to reuse consumer tag '${tag}'`);
    }
    const consumer = args.queue === REPLY_QUEUE ? null : await this.#openConsumer(tag, args);
    this.#byTag.set(tag, consumer ?? { cancel: this.#consumeReplies(tag, args.noAck) });
    if (!args.noWait) this.#channel.send('basic.consume-ok', { consumerTag: tag });
    await consumer?.start(this.#prefetch);
  }

  /** An unknown tag is no error. */
  async cancel(tag: string): Promise<void> {
    const cancelled = this.#byTag.get(tag)?.cancel();
    this.#byTag.delete(tag);
    if (cancelled) await waitAtMost(this.#channel.service.clock, cancelled);
  }

  onDrained(): void {
    for (const { source } of this.#open) source.resume();
  }

  async close(): Promise<void> {
    const closing = Array.from(this.#open, (consumer) => consumer.close());
    // A reply consumer has only a tag.
    for (const each of this.#byTag.values())
      if (!(each instanceof QueueConsumer)) this.#channel.service.boundary.watch(each.cancel());
    await waitAtMost(this.#channel.service.clock, Promise.all(closing));
  }

  async #openConsumer(tag: string, args: Args<'basic.consume'>): Promise<QueueConsumer> {
    const channel = this.#channel;
    const { service, connection } = channel;
    const { noAck, exclusive } = args;
    const queue = service.topology.queue(queueRef(channel, args.queue), 'READ');
    const topic = service.image().topicsById.get(queue.topicId);
    const partitionCount = topic?.partitions.length ?? 1;
    const parsed = consumeArguments(args.arguments, queue, partitionCount, service.clock.wallMs());
    if (parsed.start !== null) this.#checkStreamConsumer(queue, args);
    const from = (parsed.start && topic) ?? (await service.topology.subscription(queue));
    if (this.#count(0) >= CONNECTION_CONSUMERS_MAX) {
      const detail = `reached maximum (${CONNECTION_CONSUMERS_MAX}) of consumers per connection`;
      throw new AmqpError('NOT_ALLOWED', detail);
    }
    const consumer: QueueConsumer = new QueueConsumer(channel, from, {
      ...parsed,
      tag,
      queue,
      noAck,
      exclusive,
      shared: this.#shared,
      onCancelled: () => {
        this.#byTag.delete(tag);
        if (!connection.hasCapability('consumer_cancel_notify')) return;
        channel.notify('basic.cancel', { consumerTag: tag, noWait: true });
      },
      onClosed: () => {
        this.#open.delete(consumer);
        this.#count(-1);
      },
    });
    this.#open.add(consumer);
    this.#count(1);
    // A refusal closes the channel, and with it the consumer.
    await consumer.opened;
    return consumer;
  }

  #count(change: number): number {
    const { connection } = this.#channel;
    const count = (consumerCounts.get(connection) ?? 0) + change;
    consumerCounts.set(connection, count);
    return count;
  }

  #checkStreamConsumer(queue: Queue, { noAck }: Args<'basic.consume'>): void {
    const name = subject('queue', queue);
    if (this.#prefetch === Infinity) {
      const detail = `consumer prefetch count is not set for stream ${name}`;
      throw new AmqpError('PRECONDITION_FAILED', detail);
    }
    if (noAck) {
      const detail = `automatic acknowledgement not supported by stream ${name}`;
      throw new AmqpError('NOT_IMPLEMENTED', detail);
    }
    if (this.#shared.isLimited) {
      throw new AmqpError('NOT_IMPLEMENTED', `${name} does not support global qos`);
    }
  }

  #consumeReplies(consumerTag: string, noAck: boolean): () => void {
    const channel = this.#channel;
    if (!noAck) throw new AmqpError('PRECONDITION_FAILED', 'reply consumer cannot acknowledge');
    const unacked = channel.part(Unacked);
    return consumeReplies(channel, ({ routingKey, properties, body }) => {
      const deliveryTag = unacked.nextTag();
      const args = { consumerTag, deliveryTag, redelivered: false, exchange: '', routingKey };
      channel.sendContent('basic.deliver', args, properties, body);
    });
  }
}
