/**
 * DescribeQuorum: the metadata quorum as its leader sees it. As in Kafka, other partitions are
 * reported as unknown, although they are Raft groups too.
 */
import { METADATA_GROUP, METADATA_TOPIC } from '../../../../base/partition-key.js';
import type { ClusterImage } from '../../../../control/image/image.js';
import type { MetadataQuorumStatus, QuorumReplica } from '../../../../control/operations.js';
import type {
  DescribeQuorumResponse,
  describeQuorumApi,
} from '../../../../protocol/kafka/messages/describe-quorum.js';
import { onControlResult } from '../control-call.js';
import { CLUSTER_DENIED, kafkaCode } from '../error-code.js';
import { distinctPartitions } from '../../../../service/gather.js';
import type { Handler } from '../../handler.js';

/** Includes retries after a controller election. */
const TIMEOUT_MS = 10_000;
/** The listener name reported for the peer port. */
const LISTENER = 'PEER';

type Partition = DescribeQuorumResponse['topics'][number]['partitions'][number];
type Replicas = Partition['currentVoters'];

export const describeQuorum: Handler<typeof describeQuorumApi> = (
  context,
  request,
  _info,
  respond,
) => {
  if (!context.access.authorize('DESCRIBE', 'CLUSTER')) {
    return respond({ ...CLUSTER_DENIED, topics: [] });
  }
  const requested = distinctPartitions(
    request.topics.map(({ topicName, partitions }) => [
      topicName,
      partitions.map(({ partitionIndex }) => partitionIndex),
    ]),
  );
  const reply = (known: Partition | null, nodes: DescribeQuorumResponse['nodes'] = []): void => {
    const topics = requested.map(({ name, partitions }) => ({
      topicName: name,
      partitions: partitions.map((index) =>
        known !== null && isMetadata(name, index) ? known : unknown(index),
      ),
    }));
    respond({ errorCode: kafkaCode('NONE'), errorMessage: null, topics, nodes });
  };
  const includesMetadata = requested.some(({ name, partitions }) =>
    partitions.some((index) => isMetadata(name, index)),
  );
  if (!includesMetadata) return reply(null);
  onControlResult(
    context,
    context.control({ kind: 'describeQuorum' }, TIMEOUT_MS),
    (status) => reply(describe(status), nodesOf(context.image(), status)),
    (errorCode, errorMessage) => respond({ errorCode, errorMessage, topics: [] }),
  );
};

function isMetadata(topic: string, partition: number): boolean {
  return topic === METADATA_TOPIC && partition === METADATA_GROUP.partition;
}

function unknown(partitionIndex: number): Partition {
  return {
    partitionIndex,
    errorCode: kafkaCode('UNKNOWN_TOPIC_OR_PARTITION'),
    errorMessage: null,
    leaderId: -1,
    leaderEpoch: -1,
    highWatermark: -1,
    currentVoters: [],
    observers: [],
  };
}

function describe({ voters, observers, ...status }: MetadataQuorumStatus): Partition {
  return {
    partitionIndex: METADATA_GROUP.partition,
    errorCode: kafkaCode('NONE'),
    errorMessage: null,
    ...status,
    currentVoters: replicasOf(voters),
    observers: replicasOf(observers),
  };
}

function replicasOf(replicas: readonly QuorumReplica[]): Replicas {
  return replicas.map((replica) => ({
    replicaId: replica.nodeId,
    replicaDirectoryId: replica.directoryId,
    logEndOffset: replica.logEndOffset,
    lastFetchTimestamp: replica.heardAtMs,
    lastCaughtUpTimestamp: replica.caughtUpAtMs,
  }));
}

function nodesOf({ brokers }: ClusterImage, { voters }: MetadataQuorumStatus) {
  return voters.flatMap(({ nodeId }) => {
    const peer = brokers.get(nodeId)?.peer;
    return peer === undefined ? [] : [{ nodeId, listeners: [{ name: LISTENER, ...peer }] }];
  });
}
