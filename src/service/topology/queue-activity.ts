/** A queue's depth with the counters that rates derive from. The caller has authorized it. */
import { LograftError } from '../../base/errors.js';
import { consumerCount } from '../../control/image/consumers.js';
import { queueSubscription } from '../../control/image/topology/lookup.js';
import type { Queue } from '../../control/image/topology/topology-types.js';
import { sumStats } from '../../delivery/sum-stats.js';
import type { Backend } from '../backend.js';
import { resolvePosition } from '../queues/start-offsets.js';
import { askPartitions } from './queue-counts.js';

/** A stream or an undeclared topic has no subscription, and so lacks the optional figures. */
export type QueueActivity = {
  readonly ready: number;
  readonly unacked: number;
  readonly published: number;
  readonly consumers?: number;
  readonly delivered?: number;
  readonly redelivered?: number;
  readonly acked?: number;
};

/** Null if the queue is unavailable or has been deleted. */
export function queueActivity(backend: Backend, queue: Queue): Promise<QueueActivity | null> {
  return measure(backend, queue).catch((error: unknown) => {
    if (error instanceof LograftError) return null;
    throw error;
  });
}

async function measure(backend: Backend, queue: Queue): Promise<QueueActivity | null> {
  const subscription = queueSubscription(backend.image(), queue);
  if (subscription === undefined) {
    const deleted = await sumOffsets(backend, queue, 'earliest');
    const published = await sumOffsets(backend, queue, 'latest');
    if (deleted === null || published === null) return null;
    return { ready: published - deleted, unacked: 0, published };
  }
  const stats = sumStats(await askPartitions(backend, subscription, 'stats'));
  const { delivered, redelivered, ...settled } = stats.totals;
  const { available, leased, scheduled, retrying, deadLettering } = stats;
  // An exclusive queue has no topic to ask, but each of its messages is in one of these states.
  const counts = [available, leased, scheduled, retrying, deadLettering, ...Object.values(settled)];
  return {
    ready: available,
    unacked: leased,
    published: (await sumOffsets(backend, queue, 'latest')) ?? counts.reduce((a, b) => a + b),
    consumers: consumerCount(backend.image(), subscription.id),
    delivered,
    redelivered,
    acked: settled.acked,
  };
}

async function sumOffsets(backend: Backend, { topicId }: Queue, position: 'earliest' | 'latest') {
  const topic = backend.image().topicsById.get(topicId);
  if (topic === undefined) return null;
  const offsets = await resolvePosition(backend, topic, position);
  return offsets.reduce((sum, { offset }) => sum + offset, 0);
}
