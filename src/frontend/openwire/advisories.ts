/**
 * The advisory messages about temporary destinations. Every client subscribes to them, and refuses
 * to send to a temporary destination that it has not been told of.
 */
import type { Destination } from '../../service/destinations/destination.js';
import type { DestinationClient } from '../../service/destinations/destination-client.js';
import { DESTINATION_OPERATIONS, type Structure } from './codec/structures.js';
import type { Link } from './link.js';
import { fromDestination, parseMessageId } from './message-mapping.js';

const TOPICS: Readonly<Partial<Record<Destination['kind'], string>>> = {
  'temp-queue': 'ActiveMQ.Advisory.TempQueue',
  'temp-topic': 'ActiveMQ.Advisory.TempTopic',
};

/** Returns the cancel function, or null if the destination includes neither advisory topic. */
export function watchAdvisories(
  client: DestinationClient,
  link: Link,
  consumerId: Structure<'ConsumerId'>,
  { kind, name }: Destination,
): (() => void) | null {
  const watched = Object.values(TOPICS).filter((topic) => name.split(',').includes(topic));
  if (kind !== 'topic' || watched.length === 0) return null;
  return client.watchTemporaries((change, temporary) => {
    const topic = TOPICS[temporary.kind] as string;
    if (!watched.includes(topic)) return;
    const destination = fromDestination({ kind, name: topic });
    const messageId = parseMessageId(client.newMessageId(), 0);
    const dataStructure = {
      kind: 'DestinationInfo',
      destination: fromDestination(temporary),
      operation: DESTINATION_OPERATIONS[change],
    } as const;
    link.send({
      kind: 'MessageDispatch',
      consumerId,
      destination,
      message: { kind: 'Message', destination, messageId, type: 'Advisory', dataStructure },
    });
  });
}
