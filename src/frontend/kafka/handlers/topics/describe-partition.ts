/** Partition metadata for clients: the leader, the replicas, the ISR and the offline replicas. */
import type { PartitionImage, TopicImage } from '../../../../control/image/image.js';
import {
  inSyncSeenByClients,
  leaderSeenByClients,
} from '../../../../control/image/leader-table.js';
import { holdersOf } from '../../../../control/image/moves.js';
import type { MetadataResponse } from '../../../../protocol/kafka/messages/metadata.js';
import { kafkaCode } from '../error-code.js';
import type { ShardService } from '../../../../service/service.js';

type Described = Required<MetadataResponse['topics'][number]['partitions'][number]>;

export function describePartition(
  context: ShardService,
  { topicId }: TopicImage,
  partitionImage: PartitionImage,
): Described {
  const { partition } = partitionImage;
  const image = context.image();
  const leaders = context.leaders();
  const entry = leaders.get(topicId, partition);
  const leaderId = leaderSeenByClients(image, leaders, topicId, partition);
  const replicaNodes = holdersOf(partitionImage).map(({ nodeId }) => nodeId);
  return {
    errorCode: kafkaCode(leaderId === -1 ? 'LEADER_NOT_AVAILABLE' : 'NONE'),
    partitionIndex: partition,
    leaderId,
    leaderEpoch: entry?.leaderEpoch ?? -1,
    replicaNodes,
    isrNodes: inSyncSeenByClients(image, leaders, topicId, partition),
    offlineReplicas: replicaNodes.filter((id) => image.brokers.get(id)?.isFenced !== false),
  };
}
