/** The writer that a thread's publishers share, so that their messages to a queue form batches. */
import { queueByTopicId } from '../control/image/topology/lookup.js';
import type { Backend } from './backend.js';
import { OrderedWriter } from './ordered-writer.js';

/** Far longer than a failover. */
export const WRITE_TIMEOUT_MS = 30_000;

const writers = new WeakMap<Backend, OrderedWriter>();

export function queueWriterOf(backend: Backend): OrderedWriter {
  const writer =
    writers.get(backend) ??
    new OrderedWriter(backend, (topicId) => {
      const image = backend.image();
      return image.topicsById.has(topicId) || queueByTopicId(image, topicId) !== undefined;
    });
  writers.set(backend, writer);
  return writer;
}
