/** DescribeProducers: the producer state of a partition. As in Kafka, any replica responds. */
import type {
  DescribeProducersResponse,
  describeProducersApi,
} from '../../../../protocol/kafka/messages/describe-producers.js';
import { codeOf, kafkaCode } from '../error-code.js';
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
  const topic = context.image().topics.get(name);
  if (topic?.partitions[partitionIndex] === undefined) {
    const errorCode = codeOf(unknownPartition(context));
    return done({ partitionIndex, errorCode, activeProducers: [] });
  }
  context
    .partition({ topicId: topic.topicId, partition: partitionIndex })
    .describeProducers(({ error, producers }) => {
      const errorCode = error === null ? kafkaCode('NONE') : codeOf(error);
      done({ partitionIndex, errorCode, activeProducers: producers });
    });
}
