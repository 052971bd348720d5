/**
 * AlterPartitionReassignments: sets the target replicas of partitions. The response confirms that
 * the change is committed. ListPartitionReassignments reports its progress.
 */
import type { MovedPartition } from '../../../../control/operations.js';
import type {
  AlterReassignmentsRequest,
  alterReassignmentsApi,
} from '../../../../protocol/kafka/messages/alter-reassignments.js';
import { clientWaitMs } from '../client-wait.js';
import { onControlResult } from '../control-call.js';
import { kafkaCode } from '../error-code.js';
import type { Handler } from '../../handler.js';
import type { ShardService } from '../../../../service/service.js';

type Topics = AlterReassignmentsRequest['topics'];
type Partition = Topics[number]['partitions'][number];

const DONE = { errorCode: kafkaCode('NONE'), errorMessage: null };
const REPLICATION_FACTOR_CHANGED = {
  errorCode: kafkaCode('INVALID_REPLICATION_FACTOR'),
  errorMessage: 'the request does not allow changing the replication factor',
};

export const alterReassignments: Handler<typeof alterReassignmentsApi> = (
  context,
  request,
  _info,
  respond,
) => {
  const { allowReplicationFactorChange, topics } = request;
  const refused = allowReplicationFactorChange ? new Set<Partition>() : resized(context, topics);
  const timeoutMs = clientWaitMs(request.timeoutMs);
  onControlResult(
    context,
    context.control({ kind: 'movePartitions', topics: movesOf(topics, refused) }, timeoutMs),
    (results) => {
      const responses = byTopic(topics, refused, results);
      respond({ ...DONE, allowReplicationFactorChange, responses });
    },
    (errorCode, errorMessage) => respond({ errorCode, errorMessage, responses: [] }),
  );
};

/** The partitions whose replication factor would change. */
function resized(context: ShardService, topics: Topics): ReadonlySet<Partition> {
  const found = topics.flatMap(({ name, partitions }) => {
    const held = context.image().topics.get(name)?.partitions;
    return partitions.filter(({ partitionIndex, replicas }) => {
      const count = held?.[partitionIndex]?.replicas.length;
      return replicas !== null && count !== undefined && replicas.length !== count;
    });
  });
  return new Set(found);
}

function movesOf(topics: Topics, refused: ReadonlySet<Partition>) {
  return topics.map(({ name, partitions }) => ({
    name,
    partitions: partitions
      .filter((partition) => !refused.has(partition))
      .map(({ partitionIndex: partition, replicas }) => ({ partition, replicas })),
  }));
}

/** `results` is in request order and excludes the `refused` partitions. */
function byTopic(
  topics: Topics,
  refused: ReadonlySet<Partition>,
  results: readonly MovedPartition[],
) {
  let at = 0;
  return topics.map(({ name, partitions }) => ({
    name,
    partitions: partitions.map((partition) => {
      const { partitionIndex } = partition;
      if (refused.has(partition)) return { partitionIndex, ...REPLICATION_FACTOR_CHANGED };
      const { error = null, message = null } = results[at++] ?? {};
      return { partitionIndex, errorCode: kafkaCode(error ?? 'NONE'), errorMessage: message };
    }),
  }));
}
