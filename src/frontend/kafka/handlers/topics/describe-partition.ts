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
import { endpointOf } from '../../../../control/image/endpoints.js';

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
  // To this client, a broker without its listener is offline.
  const isOnline = (id: number): boolean => {
    const broker = image.brokers.get(id);
    return (
      broker?.isFenced === false && endpointOf(broker, context.session.listener.name) !== undefined
    );
  };
  const leader = leaderSeenByClients(image, leaders, topicId, partition);
  const leaderId = isOnline(leader) ? leader : -1;
  const replicaNodes = holdersOf(partitionImage).map(({ nodeId }) => nodeId);
  return {
    errorCode: kafkaCode(leaderId === -1 ? 'LEADER_NOT_AVAILABLE' : 'NONE'),
    partitionIndex: partition,
    leaderId,
    leaderEpoch: entry?.leaderEpoch ?? -1,
    replicaNodes,
    isrNodes: inSyncSeenByClients(image, leaders, topicId, partition),
    offlineReplicas: replicaNodes.filter((id) => !isOnline(id)),
  };
}
