/**
 * The backlog of a topic without subscriptions: the messages that wait for the first one. The
 * caller has authorized the operation.
 */
import { LograftError } from '../../base/errors.js';
import { mapInChunks } from '../../base/map-in-chunks.js';
import type { TopicImage } from '../../control/image/image.js';
import { TRIM_METHOD, TRIM_TIMEOUT_MS } from '../../delivery/bounds/trim-rpc.js';
import type { Backend } from '../backend.js';
import { resolvePosition } from './start-offsets.js';

export type MessageCounts = { readonly published: number; readonly backlog: number };

export async function countMessages(backend: Backend, topic: TopicImage): Promise<MessageCounts> {
  const sumAt = async (position: 'earliest' | 'latest') =>
    (await resolvePosition(backend, topic, position)).reduce((sum, { offset }) => sum + offset, 0);
  const isSubscribed = backend.image().subscriptionsByTopic.has(topic.topicId);
  const deleted = isSubscribed ? null : await sumAt('earliest');
  const published = await sumAt('latest');
  return { published, backlog: deleted === null ? 0 : published - deleted };
}

export async function dropBacklog(backend: Backend, topic: TopicImage): Promise<void> {
  const { topicId } = topic;
  // Read first, so that messages sent to a subscription that is created meanwhile are kept.
  const ends = await resolvePosition(backend, topic, 'latest');
  if (backend.image().subscriptionsByTopic.has(topicId)) return;
  await mapInChunks(ends, async ({ partition, offset }) => {
    const call = { key: { topicId, partition }, request: offset, timeoutMs: TRIM_TIMEOUT_MS };
    const isTrimmed = await new Promise<boolean>((done) => {
      backend.rpc.call(TRIM_METHOD, call, (result) =>
        done(result.error === null && result.response),
      );
    });
    if (!isTrimmed) throw new LograftError('TIMED_OUT', `partition ${partition} is unavailable`);
  });
}
