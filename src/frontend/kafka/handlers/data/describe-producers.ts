/** DescribeProducers: the producer state of a partition. As in Kafka, any replica responds. */
import type {
  DescribeProducersResponse,
  describeProducersApi,
} from '../../../../protocol/kafka/messages/describe-producers.js';
import { codeOf, kafkaCode, TOPIC_DENIED } from '../error-code.js';
import { distinctPartitions, gatherPartitions } from '../../../../service/gather.js';
import { unknownPartition } from '../topic-lookup.js';
import type { Handler } from '../../handler.js';
import type { ShardService } from '../../../../service/service.js';

type PartitionResponse = DescribeProducersResponse['topics'][number]['partitions'][number];

export const describeProducers: Handler<typeof describeProducersApi> = (
  context,
  request,
  _info,
  respond,
) => {
  gatherPartitions<number, PartitionResponse>(
    distinctPartitions(request.topics.map((topic) => [topic.name, topic.partitionIndexes])),
    (name, partitionIndex, done) => describeOne(context, name, partitionIndex, done),
    (topics) => respond({ topics }),
  );
};

function describeOne(
  context: ShardService,
  name: string,
  partitionIndex: number,
  done: (response: PartitionResponse) => void,
): void {
  if (!context.access.authorize('READ', 'TOPIC', name)) {
    return done({ ...TOPIC_DENIED, partitionIndex, activeProducers: [] });
  }
  const topic = context.image().topics.get(name);
  if (topic?.partitions[partitionIndex] === undefined) {
    const errorCode = codeOf(unknownPartition(context));
    return done({ partitionIndex, errorCode, activeProducers: [] });
  }
  const key = { topicId: topic.topicId, partition: partitionIndex };
  context.describeProducers(key, ({ error, producers }) => {
    const errorCode = error === null ? kafkaCode('NONE') : codeOf(error);
    done({ partitionIndex, errorCode, activeProducers: producers });
  });
}
