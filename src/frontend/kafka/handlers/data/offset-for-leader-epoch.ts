/** OffsetForLeaderEpoch (KIP-320): where an epoch ends in this leader's log. */
import type {
  OffsetForLeaderEpochRequest,
  OffsetForLeaderEpochResponse,
  offsetForLeaderEpochApi,
} from '../../../../protocol/kafka/messages/offset-for-leader-epoch.js';
import { codeOf, kafkaCode, TOPIC_DENIED } from '../error-code.js';
import { gatherPartitions } from '../../../../service/gather.js';
import { unknownPartition } from '../topic-lookup.js';
import type { Handler } from '../../handler.js';
import type { ShardService } from '../../../../service/service.js';

type PartitionRequest = OffsetForLeaderEpochRequest['topics'][number]['partitions'][number];
type PartitionResponse = OffsetForLeaderEpochResponse['topics'][number]['partitions'][number];

export const offsetForLeaderEpoch: Handler<typeof offsetForLeaderEpochApi> = (
  context,
  request,
  _info,
  respond,
) => {
  gatherPartitions<PartitionRequest, PartitionResponse>(
    request.topics.map(({ topic, partitions }) => ({ name: topic, partitions })),
    (name, requested, done) => lookUpPartition(context, name, requested, done),
    (topics) => {
      respond({ topics: topics.map(({ name, partitions }) => ({ topic: name, partitions })) });
    },
  );
};

function lookUpPartition(
  context: ShardService,
  name: string,
  { partition, leaderEpoch, currentLeaderEpoch }: PartitionRequest,
  done: (result: PartitionResponse) => void,
): void {
  if (
    !context.access.allows('CLUSTER_ACTION', 'CLUSTER') &&
    !context.access.authorize('DESCRIBE', 'TOPIC', name)
  ) {
    return done({ ...TOPIC_DENIED, partition, leaderEpoch: -1, endOffset: -1 });
  }
  const topic = context.image().topics.get(name);
  if (topic?.partitions[partition] === undefined) {
    const errorCode = codeOf(unknownPartition(context));
    done({ partition, errorCode, leaderEpoch: -1, endOffset: -1 });
    return;
  }
  context
    .partition({ topicId: topic.topicId, partition })
    .epochEnd(leaderEpoch, currentLeaderEpoch, (result) => {
      const errorCode = result.error === null ? kafkaCode('NONE') : codeOf(result.error);
      done({ partition, errorCode, leaderEpoch: result.leaderEpoch, endOffset: result.endOffset });
    });
}
