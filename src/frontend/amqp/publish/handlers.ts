/** basic.publish, confirm.select and tx.*. */
import { AmqpError } from '../../../protocol/amqp/amqp-error.js';
import { decodeProperties } from '../../../protocol/amqp/properties.js';
import { publishedMessage } from '../../../service/amqp/message.js';
import { Unacked } from '../consume/unacked.js';
import type { Content, Handlers } from '../handler.js';
import { Publisher } from './publisher.js';

export const PUBLISH_HANDLERS: Handlers = {
  'basic.publish'(channel, { exchange, routingKey, mandatory, immediate }, content) {
    if (immediate) throw new AmqpError('NOT_IMPLEMENTED', 'immediate=true');
    const { user } = channel.connection;
    const { userId = user } = content.properties;
    if (userId !== user) {
      const detail = `user_id property set to '${userId}' but authenticated user was '${user}'`;
      throw new AmqpError('PRECONDITION_FAILED', detail);
    }
    const publisher = channel.part(Publisher);
    const kept = publisher.isTransactional ? copyOf(content) : content;
    return publisher.publish(publishedMessage(exchange, routingKey, kept), mandatory);
  },

  'confirm.select'(channel, { noWait }) {
    channel.part(Publisher).selectConfirms();
    if (!noWait) channel.send('confirm.select-ok', {});
  },

  'tx.select'(channel) {
    channel.part(Publisher).selectTx();
    channel.part(Unacked).selectTx();
    channel.send('tx.select-ok', {});
  },

  async 'tx.commit'(channel) {
    // Publishes go first, so that a failure in between repeats a message instead of losing it.
    await channel.part(Publisher).commitTx();
    await channel.part(Unacked).commitTx();
    channel.send('tx.commit-ok', {});
  },

  'tx.rollback'(channel) {
    channel.part(Publisher).rollbackTx();
    channel.part(Unacked).rollbackTx();
    channel.send('tx.rollback-ok', {});
  },
};

/** Content is a view that keeps its whole input chunk in memory. */
function copyOf(content: Content): Content {
  const rawProperties = Buffer.from(content.rawProperties);
  const body = Buffer.from(content.body);
  return { properties: decodeProperties(rawProperties), rawProperties, body };
}
