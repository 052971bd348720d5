/** Counts a queue's messages and consumers. The caller has authorized it. */
import { mapInChunks } from '../../base/map-in-chunks.js';
import { consumerCount } from '../../control/image/consumers.js';
import { queueSubscription } from '../../control/image/topology/lookup.js';
import type { Queue } from '../../control/image/topology/topology-types.js';
import type { Subscription } from '../../delivery/subscription.js';
import { sumStats } from '../../delivery/sum-stats.js';
import type { Backend } from '../backend.js';
import { countMessages } from '../queues/backlog.js';
import { ask } from '../queues/dispatchers.js';

export type QueueCounts = {
  /** Ready for delivery. */
  readonly messageCount: number;
  readonly unackedCount: number;
  readonly consumerCount: number;
};

export const NO_COUNTS: QueueCounts = { messageCount: 0, unackedCount: 0, consumerCount: 0 };

export async function countQueue(backend: Backend, queue: Queue): Promise<QueueCounts> {
  const subscription = queueSubscription(backend.image(), queue);
  if (subscription === undefined) {
    const topic = backend.image().topicsById.get(queue.topicId);
    return {
      ...NO_COUNTS,
      messageCount: topic ? (await countMessages(backend, topic)).backlog : 0,
    };
  }
  const { available, leased } = sumStats(await askPartitions(backend, subscription, 'stats'));
  return {
    messageCount: available,
    unackedCount: leased,
    consumerCount: consumerCount(backend.image(), subscription.id),
  };
}

/** An exclusive queue has one partition and no topic. */
export function askPartitions<M extends 'open' | 'stats' | 'purge'>(
  backend: Backend,
  subscription: Subscription,
  method: M,
) {
  const partitions = backend.image().topicsById.get(subscription.topicId)?.partitions;
  return mapInChunks(partitions?.map(({ partition }) => partition) ?? [0], (partition) =>
    ask(backend, subscription, partition, method, null),
  );
}
