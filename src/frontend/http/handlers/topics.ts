/** Resolves the topic and partition named in a URL. */
import type { PartitionKey } from '../../../base/partition-key.js';
import type { TopicImage } from '../../../control/image/image.js';
import type { Service } from '../../../service/service.js';
import type { HttpContext } from './context.js';
import { badRequest, Problem } from './problem.js';

/** Throws Problem 503: to a client, an incomplete listing would look valid. */
export function mustBeCurrent(service: Service): void {
  if (!service.isCurrent()) throw new Problem(503, 'STARTING', 'this node is loading the metadata');
}

/** Throws Problem 404, or 503 until this node has current metadata. */
export function topicNamed(
  context: HttpContext,
  name: string,
  kind: 'topic' | 'queue' = 'topic',
): TopicImage {
  const topic = context.image().topics.get(name);
  if (topic !== undefined) return topic;
  if (!context.isCurrent()) {
    throw new Problem(503, 'STARTING', 'this node is starting and has no topic metadata yet');
  }
  const shown = JSON.stringify(name.slice(0, 249));
  throw new Problem(
    404,
    'UNKNOWN_TOPIC',
    `there is no ${kind} ${shown}: create it with POST /${kind}s, or list them with GET /${kind}s`,
  );
}

export function partitionOf(topic: TopicImage, partition: number): PartitionKey {
  const count = topic.partitions.length;
  if (Number.isSafeInteger(partition) && partition >= 0 && partition < count) {
    return { topicId: topic.topicId, partition };
  }
  throw new Problem(
    404,
    'UNKNOWN_PARTITION',
    `topic ${topic.name} has partitions 0 to ${count - 1}, not ${partition}`,
  );
}

/** Throws Problem 400 for an internal topic, which only its coordinator may write to. */
export function writable(topic: TopicImage): TopicImage {
  if (topic.isInternal) throw badRequest(`${topic.name} is internal: only the brokers write to it`);
  return topic;
}
