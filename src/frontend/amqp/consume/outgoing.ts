/** Turns a delivery into the message that a client gets. */
import type { Queue } from '../../../control/image/topology/topology-types.js';
import { longField } from '../../../protocol/amqp/field-values.js';
import { type AmqpMessage, withHeaders } from '../../../service/amqp/message.js';
import { fitToFrame, messageOf } from '../../../service/amqp/record-mapping.js';
import type { Delivery } from '../../../service/delivery/delivery-types.js';
import type { Channel } from '../handler.js';

export function outgoingMessage(
  channel: Channel,
  queue: Queue,
  { record, attempt }: Delivery,
  isStream = false,
): AmqpMessage {
  let message = messageOf(record, queue.name);
  if (isStream) message = withHeaders(message, [['x-stream-offset', longField(record.offset)]]);
  else if (attempt > 1 && queue.type === 'quorum') {
    message = withHeaders(message, [['x-delivery-count', longField(attempt - 1)]]);
  }
  return fitToFrame(message, channel.connection.frameMax);
}
