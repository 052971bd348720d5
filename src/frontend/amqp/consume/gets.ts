/** Serves a channel's basic.get, and holds the messages until they are settled or it closes. */
import { subject } from '../../../control/image/topology/refusals.js';
import type { Queue } from '../../../control/image/topology/topology-types.js';
import type { Subscription, SubscriptionId } from '../../../delivery/subscription.js';
import { AmqpError } from '../../../protocol/amqp/amqp-error.js';
import type { Args } from '../../../protocol/amqp/methods.js';
import { leaseIdOf } from '../../../service/delivery/delivery-types.js';
import type { PullConsumer } from '../../../service/delivery/pull-consumer.js';
import { RETURNED } from '../../../service/delivery/undelivered.js';
import { waitAtMost } from '../../../service/wait-at-most.js';
import type { Channel } from '../handler.js';
import { queueRef } from '../topology/queue-ref.js';
import { DeadLetterSources } from './dead-letter-sources.js';
import { outgoingMessage } from './outgoing.js';
import { type Holder, Unacked } from './unacked.js';

const UINT32_MAX = 2 ** 32 - 1;

type Puller = Holder & { readonly source: PullConsumer };

export class Gets {
  readonly #channel: Channel;
  /** Only those that hold a message or are getting one. */
  readonly #pullers = new Map<SubscriptionId, Puller>();

  constructor(channel: Channel) {
    this.#channel = channel;
  }

  async get({ queue: name, noAck }: Args<'basic.get'>): Promise<void> {
    const channel = this.#channel;
    const { topology, delivery } = channel.service;
    const queue = topology.queue(queueRef(channel, name), 'READ');
    checkGet(queue);
    delivery.touch(queue);
    await channel.part(Unacked).afterSettled();
    const puller = this.#pullerOf(queue, await topology.subscription(queue));
    await this.#respond(queue, puller, noAck);
    if (puller.unackedCount === 0) puller.onEmpty();
  }

  async close(): Promise<void> {
    const closing = Array.from(this.#pullers.values(), ({ source }) => source.close());
    await waitAtMost(this.#channel.service.clock, Promise.all(closing));
  }

  #pullerOf(queue: Queue, subscription: Subscription): Puller {
    const puller = this.#pullers.get(subscription.id) ?? {
      source: this.#channel.service.delivery.pull(subscription),
      topicId: queue.topicId,
      timeoutMs: queue.settings.consumerTimeoutMs,
      unackedCount: 0,
      onEmpty: () => void this.#pullers.delete(subscription.id),
    };
    this.#pullers.set(subscription.id, puller);
    return puller;
  }

  async #respond(queue: Queue, puller: Puller, noAck: boolean): Promise<void> {
    const channel = this.#channel;
    const { topology, clock } = channel.service;
    let delivery = await puller.source.next();
    if (delivery === null && (await channel.findPart(DeadLetterSources)?.awaitMoves())) {
      if (!channel.isOpen) return;
      delivery = await puller.source.next();
    }
    if (delivery === null) return channel.send('basic.get-empty', {});
    const messageCount = Math.min((await topology.counts(queue)).messageCount, UINT32_MAX);
    if (!channel.isOpen) return void puller.source.settle(leaseIdOf(delivery), RETURNED);
    const unacked = channel.part(Unacked);
    const deliveryTag = noAck
      ? unacked.addAcked(puller, delivery)
      : unacked.add(puller, delivery, clock.monotonicMs());
    const { exchange, routingKey, rawProperties, body } = outgoingMessage(channel, queue, delivery);
    const redelivered = delivery.attempt > 1;
    const args = { deliveryTag, redelivered, exchange, routingKey, messageCount };
    channel.sendContent('basic.get-ok', args, rawProperties, body);
  }
}

function checkGet(queue: Queue): void {
  const name = subject('queue', queue);
  if (queue.type === 'stream') {
    throw new AmqpError('NOT_IMPLEMENTED', `basic.get not supported by stream queues ${name}`);
  }
  if (queue.type === 'quorum' && queue.settings.isSingleActiveConsumer) {
    const why =
      'basic.get operations are not supported by quorum queues with single active consumer';
    throw new AmqpError('RESOURCE_LOCKED', `cannot obtain access to locked ${name}. ${why}`);
  }
}
