/** The queue in which the messages of a virtual host's delayed exchanges wait. Pure. */
import type { ClusterImage } from '../image.js';
import type { NewExchange } from './changes.js';
import { findQueue } from './lookup.js';
import type { Arguments, Queue } from './topology-types.js';

/** Clients cannot declare a name with this prefix. */
export const DELAY_QUEUE = 'amq.delayed';

/** A TTL runs from the due time, so each message is handed to the Mover when it is due. */
export const DELAY_QUEUE_ARGUMENTS: Arguments = {
  'x-queue-type': 'classic',
  'x-message-ttl': 1,
  'x-dead-letter-exchange': '',
};

export function isDelayQueue({ name, isAdopted }: Queue): boolean {
  return name === DELAY_QUEUE && !isAdopted;
}

export function findDelayQueue(image: ClusterImage, vhost: string): Queue | undefined {
  const queue = findQueue(image, vhost, DELAY_QUEUE);
  return queue && isDelayQueue(queue) ? queue : undefined;
}

/** True for a virtual host's first delayed exchange, and after the queue's topic was deleted. */
export function lacksDelayQueue(image: ClusterImage, { vhost, type }: NewExchange): boolean {
  return type === 'x-delayed-message' && findDelayQueue(image, vhost) === undefined;
}

export function hasDelayedExchange({ topology }: ClusterImage, vhost: string): boolean {
  return [...topology.exchanges.values()].some(
    (exchange) => exchange.vhost === vhost && exchange.type === 'x-delayed-message',
  );
}
