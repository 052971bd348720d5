/** The methods with which a client receives and settles messages. */
import { AmqpError } from '../../../protocol/amqp/amqp-error.js';
import type { Args } from '../../../protocol/amqp/methods.js';
import type { Channel, Handlers } from '../handler.js';
import { Consumers } from './consumers.js';
import { Gets } from './gets.js';
import { ACK, REJECT, REQUEUE, Unacked } from './unacked.js';

export const CONSUME_HANDLERS: Handlers = {
  'basic.qos'(channel, { prefetchSize, prefetchCount, global }) {
    if (prefetchSize !== 0) {
      throw new AmqpError('NOT_IMPLEMENTED', `prefetch_size!=0 (${prefetchSize})`);
    }
    channel.part(Consumers).setPrefetch(prefetchCount, global);
    channel.send('basic.qos-ok', {});
  },
  async 'basic.consume'(channel, args) {
    await channel.part(Unacked).afterSettled();
    await channel.part(Consumers).consume(args);
  },
  async 'basic.cancel'(channel, { consumerTag, noWait }) {
    await channel.part(Consumers).cancel(consumerTag);
    if (!noWait) channel.send('basic.cancel-ok', { consumerTag });
  },
  // Some clients respond to a cancel notification.
  'basic.cancel-ok': () => {},
  'basic.get': (channel, args) => channel.part(Gets).get(args),
  'basic.ack'(channel, { deliveryTag, multiple }) {
    channel.part(Unacked).settle(deliveryTag, multiple, ACK);
  },
  'basic.nack'(channel, { deliveryTag, multiple, requeue }) {
    channel.part(Unacked).settle(deliveryTag, multiple, requeue ? REQUEUE : REJECT);
  },
  'basic.reject'(channel, { deliveryTag, requeue }) {
    channel.part(Unacked).settle(deliveryTag, false, requeue ? REQUEUE : REJECT);
  },
  'basic.recover-async': recover,
  'basic.recover'(channel, args) {
    recover(channel, args);
    channel.send('basic.recover-ok', {});
  },
};

function recover(channel: Channel, { requeue }: Args<'basic.recover'>): void {
  if (!requeue) throw new AmqpError('NOT_IMPLEMENTED', 'requeue=false');
  channel.part(Unacked).requeueAll();
}
