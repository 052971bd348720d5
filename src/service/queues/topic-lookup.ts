/** Finds the topic and partitions of a queue operation. The caller has authorized it. */
import { LograftError } from '../../base/errors.js';
import { printable } from '../../base/printable.js';
import type { TopicImage } from '../../control/image/image.js';
import { isQueueTopic } from '../../control/image/subscriptions.js';
import { invalidRequest, type Refusal } from '../../control/operations.js';
import type { Backend } from '../backend.js';
import { QueueError } from './queue-error.js';

type View = Pick<Backend, 'image' | 'isCurrent'>;

export function userTopic(view: View, name: string): TopicImage {
  const topic = view.image().topics.get(name);
  if (topic?.isInternal) throw new QueueError(invalidRequest(`Topic '${name}' is internal.`));
  if (topic !== undefined) return topic;
  const message = `There is no queue or topic '${printable(name)}'.`;
  throw missing(view, { error: 'UNKNOWN_TOPIC_OR_PARTITION', message });
}

export function queueTopic(view: View, name: string): TopicImage {
  const topic = userTopic(view, name);
  if (!isQueueTopic(topic)) throw new QueueError(invalidRequest(`Topic '${name}' is not a queue.`));
  return topic;
}

/** What a starting node does not know may still exist. */
export function missing(view: View, refusal: Refusal): LograftError {
  if (view.isCurrent()) return new QueueError(refusal);
  return new LograftError('TIMED_OUT', 'this node is still loading the metadata');
}

export function checkPartition(topic: TopicImage, partition: number): void {
  if (topic.partitions[partition] !== undefined) return;
  const message = `Topic '${topic.name}' has no partition ${partition}.`;
  throw new QueueError({ error: 'UNKNOWN_TOPIC_OR_PARTITION', message });
}
