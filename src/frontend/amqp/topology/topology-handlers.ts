/** The exchange.* and queue.* methods. Shard thread. */
import { LograftError } from '../../../base/errors.js';
import { DEFAULT_EXCHANGE, subject } from '../../../control/image/topology/refusals.js';
import type { Binding } from '../../../control/image/topology/topology-types.js';
import { AmqpError } from '../../../protocol/amqp/amqp-error.js';
import { argumentsOf } from '../../../protocol/amqp/arguments.js';
import type { Args } from '../../../protocol/amqp/methods.js';
import { ExclusiveQueues } from '../../../service/topology/exclusive-queues.js';
import { NO_COUNTS } from '../../../service/topology/queue-counts.js';
import { TopologyError } from '../../../service/topology/topology-error.js';
import { Unacked } from '../consume/unacked.js';
import type { Channel, Handlers } from '../handler.js';
import { cleanName, queueRef } from './queue-ref.js';

/** Counts are 32 bits on the wire. */
const COUNT_MAX = 2 ** 32 - 1;

export const TOPOLOGY_HANDLERS: Handlers = {
  async 'exchange.declare'(channel, args) {
    const { topology } = channel.service;
    const ref = { vhost: channel.vhost, name: cleanName(args.exchange) };
    if (ref.name === '') throw new TopologyError(DEFAULT_EXCHANGE);
    if (args.passive) topology.exchange(ref, 'DESCRIBE');
    else {
      const { type, internal: isInternal } = args;
      await topology.declareExchange({ ...ref, ...propertiesOf(args), type, isInternal });
    }
    if (!args.noWait) channel.send('exchange.declare-ok', {});
  },

  async 'exchange.delete'(channel, { exchange, ifUnused, noWait }) {
    const ref = { vhost: channel.vhost, name: cleanName(exchange) };
    await channel.service.topology.deleteExchange(ref, { ifUnused });
    if (!noWait) channel.send('exchange.delete-ok', {});
  },

  async 'exchange.bind'(channel, args) {
    await channel.service.topology.bind(exchangeBinding(channel, args), null);
    if (!args.noWait) channel.send('exchange.bind-ok', {});
  },

  async 'exchange.unbind'(channel, args) {
    await channel.service.topology.unbind(exchangeBinding(channel, args), null);
    if (!args.noWait) channel.send('exchange.unbind-ok', {});
  },

  async 'queue.declare'(channel, args) {
    try {
      await declareAndReply(channel, args);
    } catch (error) {
      // The queue was deleted meanwhile, as when its last consumer has just left.
      const isDeleted = error instanceof LograftError && error.code === 'NOT_FOUND';
      if (args.passive || !isDeleted) throw error;
      await declareAndReply(channel, args);
    }
  },

  async 'queue.bind'(channel, args) {
    await channel.service.topology.bind(...queueBinding(channel, args));
    if (!args.noWait) channel.send('queue.bind-ok', {});
  },

  async 'queue.unbind'(channel, args) {
    await channel.service.topology.unbind(...queueBinding(channel, args));
    channel.send('queue.unbind-ok', {});
  },

  async 'queue.purge'(channel, { queue, noWait }) {
    const { topology } = channel.service;
    const ref = queueRef(channel, queue);
    if (topology.queue(ref, 'READ').type === 'stream') {
      const detail = `queue.purge not supported by stream queues ${subject('queue', ref)}`;
      throw new AmqpError('NOT_IMPLEMENTED', detail);
    }
    await channel.findPart(Unacked)?.afterSettled();
    const count = await topology.purge(ref);
    if (!noWait) channel.send('queue.purge-ok', { messageCount: Math.min(count, COUNT_MAX) });
  },

  async 'queue.delete'(channel, { queue, noWait, ...conditions }) {
    const ref = queueRef(channel, cleanName(queue));
    await channel.findPart(Unacked)?.afterSettled();
    const count = await channel.service.topology.deleteQueue(ref, conditions);
    if (!noWait) channel.send('queue.delete-ok', { messageCount: Math.min(count, COUNT_MAX) });
  },
};

async function declareAndReply(channel: Channel, args: Args<'queue.declare'>): Promise<void> {
  const { queue, isCreated } = await declareQueue(channel, args);
  channel.lastQueue = queue.name;
  if (queue.owner !== null) channel.connection.part(ExclusiveQueues).add(queue.topicId);
  channel.service.delivery.touch(queue);
  if (args.noWait) return;
  await channel.findPart(Unacked)?.afterSettled();
  // Counting waits for a new queue's leader, so its first consumers do not start in a backoff.
  const isEmpty =
    isCreated && !queue.isAdopted && (queue.owner !== null || queue.type === 'stream');
  const counts = isEmpty ? NO_COUNTS : await channel.service.topology.counts(queue);
  channel.send('queue.declare-ok', {
    queue: queue.name,
    messageCount: Math.min(counts.messageCount, COUNT_MAX),
    consumerCount: counts.consumerCount,
  });
}

async function declareQueue({ service, vhost, connection }: Channel, args: Args<'queue.declare'>) {
  const exclusive = connection.part(ExclusiveQueues);
  const ref = { vhost, name: cleanName(args.queue), connectionId: exclusive.connectionId };
  if (args.passive) return { queue: service.topology.queue(ref, 'DESCRIBE'), isCreated: false };
  const owner = args.exclusive ? exclusive.newOwner() : null;
  return service.topology.declareQueue({ ...ref, ...propertiesOf(args), owner });
}

function propertiesOf(args: Args<'queue.declare'> | Args<'exchange.declare'>) {
  const { durable: isDurable, autoDelete: isAutoDelete } = args;
  return { isDurable, isAutoDelete, arguments: argumentsOf(args.arguments) };
}

function exchangeBinding({ vhost }: Channel, args: Args<'exchange.bind'>): Binding {
  return {
    vhost,
    source: cleanName(args.source),
    destinationType: 'exchange',
    destination: cleanName(args.destination),
    routingKey: args.routingKey,
    arguments: argumentsOf(args.arguments),
  };
}

/** If the queue name and the key are both empty, both stand for the last declared queue. */
function queueBinding(channel: Channel, args: Args<'queue.unbind'>) {
  const { vhost, name, connectionId } = queueRef(channel, cleanName(args.queue));
  const binding: Binding = {
    vhost,
    source: cleanName(args.exchange),
    destinationType: 'queue',
    destination: name,
    routingKey: args.queue === '' && args.routingKey === '' ? name : args.routingKey,
    arguments: argumentsOf(args.arguments),
  };
  return [binding, connectionId] as const;
}
