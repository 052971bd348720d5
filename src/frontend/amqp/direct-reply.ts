/**
 * Direct reply-to: a channel consumes from a pseudo-queue, and the `reply_to` of its requests is
 * replaced with a name that routes to that consumer from any node.
 */
import { asBuffer } from '../../base/as-buffer.js';
import { pinnedId } from '../../base/pinned-id.js';
import { AmqpError } from '../../protocol/amqp/amqp-error.js';
import type { Args } from '../../protocol/amqp/methods.js';
import { decodeProperties, encodeProperties } from '../../protocol/amqp/properties.js';
import { fitToFrame } from '../../service/amqp/record-mapping.js';
import { isReplyQueue, replyAddressOf, replyQueueOf } from '../../service/amqp/reply-names.js';
import type { DirectReply } from '../../service/replies.js';
import type { Channel, Content, Handlers } from './handler.js';

export const REPLY_QUEUE = 'amq.rabbitmq.reply-to';
/** Replies cannot wait, so they are dropped once a congested connection has taken this much. */
const CONGESTED_BYTES_MAX = 64 << 20;

/** The generated name of each channel that has a reply consumer. */
const replyQueues = new WeakMap<Channel, string>();

/** Returns the function that cancels the consumer. */
export function consumeReplies(
  channel: Channel,
  onMessage: (message: DirectReply & { readonly routingKey: string }) => void,
): () => void {
  if (replyQueues.has(channel)) {
    throw new AmqpError('PRECONDITION_FAILED', 'reply consumer already set');
  }
  const { service, connection } = channel;
  const address = pinnedId(service.nodeId, (key) => service.isOnThisShard(key));
  const routingKey = replyQueueOf(address);
  let congestedBytes = 0;
  replyQueues.set(channel, routingKey);
  service.replies.listen(address, 'amqp', service.boundary, (reply) => {
    const bytes = reply.properties.length + reply.body.length;
    congestedBytes = connection.isCongested ? congestedBytes + bytes : 0;
    if (congestedBytes > CONGESTED_BYTES_MAX) return;
    service.sent(address, bytes, 1);
    const [rawProperties, body] = [asBuffer(reply.properties), asBuffer(reply.body)];
    const properties = decodeProperties(rawProperties);
    const message = { exchange: '', routingKey, bcc: [], properties, rawProperties, body };
    const fitted = fitToFrame(message, connection.frameMax);
    onMessage({ routingKey, properties: fitted.rawProperties, body });
  });
  return () => {
    if (service.replies.unlisten(address)) replyQueues.delete(channel);
  };
}

export function withDirectReply(handlers: Handlers): Handlers {
  return {
    ...handlers,
    'basic.publish'(channel, args, content) {
      const isRequest = content.properties.replyTo === REPLY_QUEUE;
      const addressed = isRequest ? withReplyQueue(channel, content) : content;
      return handlers['basic.publish']?.(channel, args, addressed);
    },
    'queue.declare'(channel, args, content) {
      if (args.queue === REPLY_QUEUE || isReplyQueue(args.queue)) return declare(channel, args);
      return handlers['queue.declare']?.(channel, args, content);
    },
  };
}

function withReplyQueue(channel: Channel, content: Content): Content {
  const replyTo = replyQueues.get(channel);
  if (replyTo === undefined) {
    throw new AmqpError('PRECONDITION_FAILED', 'fast reply consumer does not exist');
  }
  const properties = { ...content.properties, replyTo };
  return { properties, rawProperties: encodeProperties(properties), body: content.body };
}

/** Creates nothing. A server declares a generated name to learn whether its client still waits. */
async function declare(channel: Channel, { queue, noWait }: Args<'queue.declare'>): Promise<void> {
  const { service, vhost } = channel;
  if (queue !== REPLY_QUEUE && !(await service.replies.hasConsumer(replyAddressOf(queue)))) {
    throw new AmqpError('NOT_FOUND', `no queue '${queue}' in vhost '${vhost}'`);
  }
  channel.lastQueue = queue;
  if (!noWait) channel.send('queue.declare-ok', { queue, messageCount: 0, consumerCount: 1 });
}
