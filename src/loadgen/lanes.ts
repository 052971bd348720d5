/** Assigns partitions to lanes. A lane is one connection and the partitions it serves. Pure. */
import type { Address } from '../client/address.js';
import type { Lane, ProduceLane } from './jobs.js';

/** `leader` is null while the partition has none. */
export type PartitionLeader = { readonly partition: number; readonly leader: Address | null };

/** One connection to the leader of each partition. */
export function lanePerPartition(views: readonly PartitionLeader[]): Lane[] {
  return views.map((view) => ({ partition: view.partition, address: leaderOf(view) }));
}

/** One producer connection to the leader of each partition. */
export function producerPerPartition(views: readonly PartitionLeader[]): ProduceLane[] {
  return lanePerPartition(views).map(({ address, partition }) => ({
    address,
    partitions: [partition],
  }));
}

/** `connections` is the total; null means one per partition. */
export function producerLanes(
  views: readonly PartitionLeader[],
  connections: number | null,
): ProduceLane[] {
  return connections === null ? producerPerPartition(views) : spreadLanes(views, connections);
}

/**
 * Distributes connections round-robin over the leaders. A broker's connections divide its
 * partitions between them, and share partitions if there are too few.
 */
export function spreadLanes(views: readonly PartitionLeader[], connections: number): ProduceLane[] {
  const brokers = groupByLeader(views);
  if (connections < brokers.length) throw new Error(`${connections} for ${brokers.length} brokers`);
  return Array.from({ length: connections }, (_, i) => {
    const { address, partitions } = brokers[i % brokers.length] as ProduceLane;
    const slot = Math.floor(i / brokers.length);
    const slots = Math.ceil((connections - (i % brokers.length)) / brokers.length);
    const own = partitions.filter((_, at) => at % slots === slot);
    const shared = partitions[slot % partitions.length] as number;
    return { address, partitions: own.length > 0 ? own : [shared] };
  });
}

/** Groups partitions by leader, in order of first appearance. */
export function groupByLeader(views: readonly PartitionLeader[]): ProduceLane[] {
  const groups = new Map<string, { address: Address; partitions: number[] }>();
  for (const view of views) {
    const address = leaderOf(view);
    const name = `${address.host}:${address.port}`;
    const group = groups.get(name) ?? { address, partitions: [] };
    groups.set(name, group);
    group.partitions.push(view.partition);
  }
  return [...groups.values()];
}

function leaderOf({ partition, leader }: PartitionLeader): Address {
  if (leader === null) throw new Error(`partition ${partition} has no leader`);
  return leader;
}
