/** Resolves the queue and exchange names of a method. */
import type { QueueRef } from '../../../control/image/topology/changes.js';
import { AmqpError } from '../../../protocol/amqp/amqp-error.js';
import { ExclusiveQueues } from '../../../service/topology/exclusive-queues.js';
import type { Channel } from '../handler.js';

/** An empty name stands for the channel's last declared queue. */
export function queueRef(channel: Channel, requested: string): QueueRef {
  const name = requested || channel.lastQueue;
  if (name === '') throw new AmqpError('NOT_FOUND', 'no previously declared queue');
  const { connectionId } = channel.connection.part(ExclusiveQueues);
  return { vhost: channel.vhost, name, connectionId };
}

/** RabbitMQ removes line breaks from the names in declarations, bindings and deletions. */
export function cleanName(name: string): string {
  return name.replace(/[\r\n]/g, '');
}
