/** ListPartitionReassignments: the partitions whose voters differ from their target assignment. */
import type { PartitionImage, TopicImage } from '../../../../control/image/image.js';
import { holdersOf, isMoving, votersOf } from '../../../../control/image/moves.js';
import type {
  ListReassignmentsResponse,
  listReassignmentsApi,
} from '../../../../protocol/kafka/messages/list-reassignments.js';
import { CLUSTER_DENIED, kafkaCode } from '../error-code.js';
import type { Handler } from '../../handler.js';

type TopicResponse = ListReassignmentsResponse['topics'][number];

export const listReassignments: Handler<typeof listReassignmentsApi> = (
  context,
  request,
  _info,
  respond,
) => {
  if (!context.access.authorize('DESCRIBE', 'CLUSTER')) {
    return respond({ ...CLUSTER_DENIED, topics: [] });
  }
  const { topics } = context.image();
  const requested =
    request.topics === null
      ? [...topics.values()].map((topic) => ({ topic, indexes: null }))
      : request.topics.map(({ name, partitionIndexes }) => {
          return { topic: topics.get(name), indexes: new Set(partitionIndexes) };
        });
  const moving = requested.flatMap(({ topic, indexes }) => {
    return topic === undefined ? [] : movingOf(topic, indexes);
  });
  respond({ errorCode: kafkaCode('NONE'), errorMessage: null, topics: moving });
};

function movingOf(topic: TopicImage, indexes: ReadonlySet<number> | null): TopicResponse[] {
  const partitions = topic.partitions.filter(
    (partition) => isMoving(partition) && (indexes?.has(partition.partition) ?? true),
  );
  return partitions.length === 0
    ? []
    : [{ name: topic.name, partitions: partitions.map(describe) }];
}

function describe(image: PartitionImage): TopicResponse['partitions'][number] {
  const target = image.replicas.map(({ nodeId }) => nodeId);
  const voting = votersOf(image).map(({ nodeId }) => nodeId);
  return {
    partitionIndex: image.partition,
    replicas: holdersOf(image).map(({ nodeId }) => nodeId),
    addingReplicas: target.filter((id) => !voting.includes(id)),
    removingReplicas: voting.filter((id) => !target.includes(id)),
  };
}
