/** DescribeTopicPartitions: topic metadata sorted by name and paginated by partition count. */
import { ZERO_UUID } from '../../../../base/uuid.js';
import type { TopicImage } from '../../../../control/image/image.js';
import type {
  DescribeTopicPartitionsRequest,
  DescribeTopicPartitionsResponse,
  describeTopicPartitionsApi,
} from '../../../../protocol/kafka/messages/describe-topic-partitions.js';
import { authorizedOperations } from '../security/authorized-operations.js';
import { describePartition } from './describe-partition.js';
import { kafkaCode, TOPIC_DENIED } from '../error-code.js';
import { whenAllLeadersKnown, whenCurrent, whenLeadersKnown } from '../topic-waits.js';
import { unknownTopic } from '../topic-lookup.js';
import type { Handler } from '../../handler.js';
import type { ShardService } from '../../../../service/service.js';

/** The server-side page limit, equal to Kafka's default. */
const PARTITIONS_MAX = 2_000;

type Topic = DescribeTopicPartitionsResponse['topics'][number];
type Cursor = DescribeTopicPartitionsRequest['cursor'];

export const describeTopicPartitions: Handler<typeof describeTopicPartitionsApi> = (
  context,
  request,
  _info,
  respond,
) => {
  const { topics, cursor, responsePartitionLimit } = request;
  const requested = [...new Set(topics.map(({ name }) => name))];
  if (cursor !== null && !isWithin(cursor, requested)) {
    const errorCode = kafkaCode('INVALID_REQUEST');
    const names = requested.length === 0 ? [cursor.topicName] : requested;
    return respond({ topics: names.map((name) => ({ ...NO_TOPIC, errorCode, name })) });
  }
  const limit = Math.min(Math.max(responsePartitionLimit, 1), PARTITIONS_MAX);
  whenCurrent(context, () => {
    const reply = (names: readonly string[]): void => {
      const left = names.filter((name) => cursor === null || name >= cursor.topicName).sort();
      respond(pageOf(context, left, cursor, limit));
    };
    if (requested.length === 0) {
      whenAllLeadersKnown(context, (all) => reply(all.map(({ name }) => name)));
      return;
    }
    const waited = requested
      .filter((name) => context.access.allows('DESCRIBE', 'TOPIC', name))
      .map((name) => ({ name, topicId: ZERO_UUID }));
    whenLeadersKnown(context, waited, () => reply(requested));
  });
};

/** A cursor must point into one of the requested topics. */
function isWithin(cursor: NonNullable<Cursor>, requested: readonly string[]): boolean {
  const isRequested = requested.length === 0 || requested.includes(cursor.topicName);
  return isRequested && cursor.partitionIndex >= 0;
}

function pageOf(
  context: ShardService,
  names: readonly string[],
  cursor: Cursor,
  limit: number,
): DescribeTopicPartitionsResponse {
  const topics: Topic[] = [];
  let remaining = limit;
  for (const topicName of names) {
    if (remaining === 0) return { topics, nextCursor: { topicName, partitionIndex: 0 } };
    if (!context.access.authorize('DESCRIBE', 'TOPIC', topicName)) {
      topics.push({ ...NO_TOPIC, ...TOPIC_DENIED, name: topicName });
      continue;
    }
    const topic = context.image().topics.get(topicName);
    if (topic === undefined) {
      topics.push({
        ...NO_TOPIC,
        errorCode: unknownTopic(context, topicName),
        name: topicName,
        topicAuthorizedOperations: authorizedOperations(context, 'TOPIC', topicName),
      });
      continue;
    }
    const from = topicName === cursor?.topicName ? cursor.partitionIndex : 0;
    const end = Math.min(from + remaining, topic.partitions.length);
    topics.push(describeTopic(context, topic, from, end));
    if (end < topic.partitions.length) {
      return { topics, nextCursor: { topicName, partitionIndex: end } };
    }
    remaining -= Math.max(end - from, 0);
  }
  return { topics };
}

const NO_TOPIC = { topicId: ZERO_UUID, partitions: [] };

function describeTopic(context: ShardService, topic: TopicImage, from: number, end: number): Topic {
  return {
    errorCode: kafkaCode('NONE'),
    name: topic.name,
    topicId: topic.topicId,
    isInternal: topic.isInternal,
    // Raft elects only replicas with all committed records, so the ELR lists are empty. The Java
    // client fails on null.
    partitions: topic.partitions.slice(from, end).map((partition) => ({
      ...describePartition(context, topic, partition),
      eligibleLeaderReplicas: [],
      lastKnownElr: [],
    })),
    topicAuthorizedOperations: authorizedOperations(context, 'TOPIC', topic.name),
  };
}
