/**
 * Plans leadership transfers back to preferred leaders that are live and in sync. Each node plans
 * only for the partitions it leads, a few at a time, so plans never conflict. Pure.
 */
import type { PartitionKey } from '../base/partition-key.js';
import type { NodeId } from '../base/units.js';
import type { ClusterImage } from './image/image.js';
import type { LeaderTable } from './image/leader-table.js';

export type LeaderTransfer = PartitionKey & { readonly to: NodeId };

export type BalanceInput = {
  readonly image: ClusterImage;
  readonly table: LeaderTable;
  readonly self: NodeId;
  /** Nodes that were live long enough to be trusted with leadership again. */
  readonly isSteady: (nodeId: NodeId) => boolean;
  /** Whether the partition is backing off after a transfer that failed or did not last. */
  readonly isBackingOff?: (group: PartitionKey) => boolean;
  readonly transfersMax: number;
};

/** Returns at most `transfersMax` transfers. */
export function balanceLeaders(input: BalanceInput): LeaderTransfer[] {
  const transfers: LeaderTransfer[] = [];
  for (const topic of input.image.topicsById.values()) {
    for (const { partition, replicas } of topic.partitions) {
      if (transfers.length >= input.transfersMax) return transfers;
      const to = replicas[0]?.nodeId;
      if (to === undefined || to === input.self) continue;
      const group = { topicId: topic.topicId, partition };
      if (mayMove(input, group, to)) transfers.push({ ...group, to });
    }
  }
  return transfers;
}

function mayMove(
  { image, table, self, isSteady, isBackingOff }: BalanceInput,
  group: PartitionKey,
  to: NodeId,
): boolean {
  const entry = table.get(group.topicId, group.partition);
  if (entry === undefined || entry.leaderId !== self || !entry.inSync.includes(to)) return false;
  const broker = image.brokers.get(to);
  if (broker === undefined || broker.isFenced || !isSteady(to)) return false;
  return isBackingOff === undefined || !isBackingOff(group);
}
