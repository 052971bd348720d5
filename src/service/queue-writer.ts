/** The writer that a thread's publishers share, so that their messages to a queue form batches. */
import { queueByTopicId } from '../control/image/topology/lookup.js';
import type { Backend } from './backend.js';
import { OrderedWriter } from './ordered-writer.js';
import { perThread } from './per-thread.js';

/** Far longer than a failover. */
export const WRITE_TIMEOUT_MS = 30_000;

export const queueWriterOf = perThread((backend: Backend) => {
  return new OrderedWriter(backend, (topicId) => {
    const image = backend.image();
    return image.topicsById.has(topicId) || queueByTopicId(image, topicId) !== undefined;
  });
});
