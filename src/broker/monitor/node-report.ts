/**
 * What a node reports about itself and the partitions that it leads. The request goes to any shard
 * of the node, whose main thread collects the parts. Field names are part of the peer protocol.
 */
import { type Check, isCount, isText, listOf, shape } from '../../base/checks.js';
import type { PartitionKey } from '../../base/partition-key.js';
import type { Offset } from '../../base/units.js';
import { BUCKETS_MS } from '../../observability/shard-counters.js';
import type { RpcMethod } from '../../partition/routing/leader-rpc.js';
import type { ReplicaLag } from '../../service/cluster/cluster-types.js';
import type { ActivitySample } from './activity-meter.js';

export type ReportRequest = {
  /** Partitions to report whether they lag or not. */
  readonly keys: readonly PartitionKey[];
  /** How many of the most lagging partitions each shard adds. */
  readonly laggingMax: number;
};

export type LedPartition = PartitionKey & {
  readonly highWatermark: Offset;
  readonly lag: readonly ReplicaLag[];
};

export type LagReport = {
  readonly partitions: readonly LedPartition[];
  /** Sums over all led partitions. A node may appear more than once. */
  readonly lagByNode: readonly ReplicaLag[];
};

export type NodeReport = LagReport & {
  readonly rssBytes: number;
  readonly uptimeMs: number;
  readonly activity: ActivitySample;
};

const KEY = { topicId: isText, partition: isCount };
const isLag = listOf(shape({ nodeId: isCount, records: isCount }));
const isTraffic = shape({
  bytesIn: isCount,
  recordsIn: isCount,
  bytesOut: isCount,
  recordsOut: isCount,
});
const isBuckets: Check = (value) =>
  listOf(isCount)(value) && (value as unknown[]).length === BUCKETS_MS.length + 1;

export const NODE_REPORT_METHOD: RpcMethod<ReportRequest, NodeReport | null> = {
  name: 'node-report',
  isRequest: shape({ keys: listOf(shape(KEY)), laggingMax: isCount }),
  isResponse: shape({
    partitions: listOf(shape({ ...KEY, highWatermark: isCount, lag: isLag })),
    lagByNode: isLag,
    rssBytes: isCount,
    uptimeMs: isCount,
    activity: shape({
      totals: isTraffic,
      perSecond: isTraffic,
      commitBuckets: isBuckets,
      produceBuckets: isBuckets,
    }),
  }),
};

export function totalLag(lag: readonly ReplicaLag[] | null): number {
  return (lag ?? []).reduce((sum, { records }) => sum + records, 0);
}
