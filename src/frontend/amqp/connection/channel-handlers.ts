/** The methods that concern only the channel itself. */
import { AmqpError } from '../../../protocol/amqp/amqp-error.js';
import type { Handlers } from '../handler.js';

export const CHANNEL_HANDLERS: Handlers = {
  'channel.open': () => {
    throw new AmqpError('CHANNEL_ERROR', "second 'channel.open' seen");
  },
  // It answers a close that crossed the client's own, on an earlier channel of this number.
  'channel.close-ok': () => undefined,
  'channel.flow': (channel, { active }) => {
    if (!active) throw new AmqpError('NOT_IMPLEMENTED', 'active=false');
    channel.send('channel.flow-ok', { active });
  },
  // Left over from AMQP 0-8. The ticket grants nothing.
  'access.request': (channel) => channel.send('access.request-ok', { ticket: 1 }),
};
