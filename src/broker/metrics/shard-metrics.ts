/**
 * The part of a scrape that is not in shared memory: counter slot owners, groups and queue lengths.
 * Runs on the shard thread.
 */
import type { TopicId } from '../../base/units.js';
import type { CoordinatorFault } from '../../coordinator/supervision.js';
import type { HalfStats } from '../../delivery/half/half-calls.js';
import type { MemoryStats } from '../../delivery/memory/memory-queues.js';
import type { GroupStatsList } from '../../groups/group-stats.js';
import type { GroupHost } from '../../groups/group-host.js';
import type { LoopMeter } from '../../observability/loop-meter.js';
import type { ShardCounters } from '../../observability/shard-counters.js';
import type { ThreadLink } from '../../partition/routing/thread-link.js';
import type { TransactionStats } from '../../transactions/transaction-types.js';

export type ShardMetrics = {
  /** The topic of each counter slot. */
  readonly owners: readonly (TopicId | null)[];
  readonly groups: GroupStatsList;
  readonly transactions: TransactionStats;
  readonly halfMessages: HalfStats;
  readonly memoryQueues: MemoryStats;
  readonly coordinatorFaults: readonly CoordinatorFault[];
  readonly connections: Readonly<Record<string, number>>;
  /** Pending calls on the busiest link to another thread. */
  readonly threadCalls: number;
  /** Open calls on the busiest RPC connection. */
  readonly forwardedCalls: number;
  readonly heapUsedBytes: number;
};

export type ShardMetricParts = {
  readonly counters: ShardCounters;
  readonly loop: LoopMeter;
  readonly groups: GroupHost;
  readonly transactions: TransactionStats;
  readonly halfMessages: HalfStats;
  readonly memoryQueues: MemoryStats;
  readonly coordinatorFaults: readonly CoordinatorFault[];
  readonly connections: Readonly<Record<string, number>>;
  readonly links: readonly (ThreadLink | null)[];
  readonly forwardedCalls: number;
  /** metrics.groups.max */
  readonly groupsMax: number;
};

export function collectShardMetrics(parts: ShardMetricParts): ShardMetrics {
  const { counters, loop, groups, connections, links, groupsMax } = parts;
  loop.watchGc();
  return {
    owners: counters.owners,
    groups: groups.stats(groupsMax),
    transactions: parts.transactions,
    halfMessages: parts.halfMessages,
    memoryQueues: parts.memoryQueues,
    coordinatorFaults: parts.coordinatorFaults,
    connections,
    threadCalls: Math.max(0, ...links.map((link) => link?.openCalls ?? 0)),
    forwardedCalls: parts.forwardedCalls,
    heapUsedBytes: process.memoryUsage().heapUsed,
  };
}
