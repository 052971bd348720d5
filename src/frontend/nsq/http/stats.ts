/** A topic's statistics under nsqd's names. They cover the whole cluster, on whichever node. */
import { mapInChunks } from '../../../base/map-in-chunks.js';
import { consumerCount } from '../../../control/image/consumers.js';
import { isQueuePaused } from '../../../control/image/topic-config.js';
import type { Subscription } from '../../../delivery/subscription.js';
import type { Service } from '../../../service/service.js';
import { Problem } from '../../http/handlers/problem.js';
import type { NsqTopic } from './directory.js';

export type TopicStats = Awaited<ReturnType<typeof topicStats>>;

/** What nsqd reports while its latency percentiles are off. */
const NO_LATENCY = { count: 0, percentiles: null };

export async function topicStats(service: Service, { name, topic, channels }: NsqTopic) {
  const { published, backlog } = await service.queues.countMessages(topic.name);
  const described = await mapInChunks(channels, (channel) =>
    channelStats(service, topic.name, channel, published).catch(ignoreDeleted),
  );
  return {
    topic_name: name,
    channels: described.filter((stats) => stats !== null),
    depth: backlog,
    backend_depth: backlog,
    message_count: published,
    paused: isQueuePaused(topic.configs),
    e2e_processing_latency: NO_LATENCY,
  };
}

/** A topic or channel may be deleted while its statistics are collected. */
export function ignoreDeleted(error: Error & { code?: string }): null {
  if (error.code !== 'NOT_FOUND') throw error;
  return null;
}

async function channelStats(
  service: Service,
  topic: string,
  channel: Subscription,
  published: number,
) {
  const { id, name, startOffsets } = channel;
  const { total, configs, partitions } = await service.queues.describe({ topic, name });
  // A partial depth would mislead an autoscaler.
  if (partitions.includes(null)) {
    throw new Problem(503, 'TIMED_OUT', `a partition of '${topic}' is unavailable`);
  }
  return {
    channel_name: name,
    depth: total.available,
    backend_depth: total.available,
    in_flight_count: total.leased,
    deferred_count: total.scheduled + total.retrying,
    message_count: startOffsets.reduce((count, skipped) => count - skipped, published),
    requeue_count: total.totals.redelivered,
    // The engine does not count redeliveries by cause, so requeue_count includes timeouts.
    timeout_count: 0,
    client_count: consumerCount(service.image(), id),
    clients: [],
    paused: configs['paused']?.toLowerCase() === 'true',
    e2e_processing_latency: NO_LATENCY,
  };
}
