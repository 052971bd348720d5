/**
 * The leader and in-sync replicas of every partition, from one node's cluster image and leader
 * table. Without a quorum no controller fences a dead node, so a disconnected node counts as
 * fenced. Pure.
 */
import type { PartitionKey } from '../../base/partition-key.js';
import { LEADER_NONE, type NodeId } from '../../base/units.js';
import type { ClusterImage } from '../../control/image/image.js';
import type { LeaderTable } from '../../control/image/leader-table.js';
import type { PartitionOverview } from '../../service/cluster/cluster-types.js';

export type PartitionRow = PartitionKey & Omit<PartitionOverview, 'highWatermark' | 'lag'>;

/** Sorted by topic name and partition. */
export function partitionRows(
  image: ClusterImage,
  leaders: LeaderTable,
  isConnected: (nodeId: NodeId) => boolean,
): PartitionRow[] {
  const live = new Set<NodeId>();
  for (const { nodeId, isFenced } of image.brokers.values()) {
    if (!isFenced && isConnected(nodeId)) live.add(nodeId);
  }
  const isLive = (nodeId: NodeId): boolean => live.has(nodeId);
  const rows: PartitionRow[] = [];
  const topics = [...image.topics.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
  for (const { name, topicId, partitions } of topics) {
    for (const { partition, replicas } of partitions) {
      const entry = leaders.get(topicId, partition);
      const hasLeader = entry !== undefined && isLive(entry.leaderId);
      rows.push({
        topicId,
        topic: name,
        partition,
        leaderId: hasLeader ? entry.leaderId : LEADER_NONE,
        leaderEpoch: entry?.leaderEpoch ?? -1,
        replicas: replicas.map(({ nodeId }) => nodeId),
        inSync: hasLeader ? entry.inSync.filter(isLive) : [],
      });
    }
  }
  return rows;
}

export function isLeaderless({ leaderId }: Pick<PartitionRow, 'leaderId'>): boolean {
  return leaderId === LEADER_NONE;
}

export function isUnderReplicated(row: PartitionRow): boolean {
  return !isLeaderless(row) && row.replicas.some((nodeId) => !row.inSync.includes(nodeId));
}

export function replicaCounts(rows: readonly PartitionRow[], nodeId: NodeId) {
  const counts = { leaders: 0, replicas: 0, outOfSyncReplicas: 0 };
  for (const row of rows) {
    if (row.leaderId === nodeId) counts.leaders++;
    if (!row.replicas.includes(nodeId)) continue;
    counts.replicas++;
    if (!isLeaderless(row) && !row.inSync.includes(nodeId)) counts.outOfSyncReplicas++;
  }
  return counts;
}
