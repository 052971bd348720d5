/**
 * A shard's part of the cluster view: the elections that it wins, and the lag of the followers of
 * the partitions that it leads. Shard thread.
 */
import type { PartitionKey } from '../../base/partition-key.js';
import type { NodeId, Offset } from '../../base/units.js';
import type { Partition } from '../../partition/partition.js';
import type { LeaderRpc } from '../../partition/routing/leader-rpc.js';
import type { ThreadLink } from '../../partition/routing/thread-link.js';
import type { Shard } from '../../partition/shard/shard.js';
import type { ElectionReason, ReplicaLag } from '../../service/cluster/cluster-types.js';
import type { Win } from './election-timeline.js';
import {
  type LagReport,
  type LedPartition,
  NODE_REPORT_METHOD,
  type NodeReport,
  type ReportRequest,
  totalLag,
} from './node-report.js';

export class ShardMonitor {
  readonly #main: ThreadLink;
  readonly #shard: Shard;
  /** The end of each log when this node last became its leader. */
  readonly #electedAt = new WeakMap<Partition, Offset>();
  #wins: Win[] = [];

  constructor(main: ThreadLink, shard: Shard, rpc: LeaderRpc) {
    this.#main = main;
    this.#shard = shard;
    main.onCall('lag-report', (request, respond) =>
      respond(this.#report(request as ReportRequest)),
    );
    rpc.registerPinned(NODE_REPORT_METHOD, {
      serve: (_key, request, respond): undefined => {
        main.call('node-report', request, [], (error, report) => {
          respond(error === null ? (report as NodeReport) : null);
        });
      },
    });
  }

  onElected(topic: string, key: PartitionKey, leaderEpoch: number, reason: ElectionReason): void {
    const partition = this.#shard.find(key);
    if (partition !== undefined) this.#electedAt.set(partition, partition.log.logEnd.offset);
    this.#wins.push({ topic, partition: key.partition, leaderEpoch, reason });
  }

  /** Passes the wins of this loop iteration to the main thread. */
  flush(): void {
    if (this.#wins.length === 0) return;
    this.#main.notify('elections', this.#wins);
    this.#wins = [];
  }

  #report({ keys, laggingMax }: ReportRequest): LagReport {
    const lagging: LedPartition[] = [];
    const sums = new Map<NodeId, number>();
    for (const partition of laggingMax > 0 ? this.#shard.partitions : []) {
      const led = this.#describe(partition);
      if (led === null || led.lag.length === 0) continue;
      lagging.push(led);
      for (const { nodeId, records } of led.lag)
        sums.set(nodeId, (sums.get(nodeId) ?? 0) + records);
    }
    lagging.sort((a, b) => totalLag(b.lag) - totalLag(a.lag));
    const named = keys.flatMap((key) => this.#describe(this.#shard.find(key)) ?? []);
    return {
      partitions: [...lagging.slice(0, laggingMax), ...named],
      lagByNode: [...sums].map(([nodeId, records]) => ({ nodeId, records })),
    };
  }

  /** Null unless this node leads the partition. */
  #describe(partition: Partition | undefined): LedPartition | null {
    if (partition === undefined || partition.failure !== null) return null;
    const { replica, group, log } = partition;
    if (!replica.isServing) return null;
    const { highWatermark } = replica;
    const lag: ReplicaLag[] = [];
    for (const { id, match, state } of replica.followerProgress()) {
      // A new leader does not know what a silent follower holds, only that it lacks the rest.
      const isUnknown = state === 'probe' && match.offset === 0;
      const held = isUnknown ? (this.#electedAt.get(partition) ?? 0) : match.offset;
      const records = highWatermark - Math.max(held, log.logStartOffset);
      if (records > 0) lag.push({ nodeId: id.nodeId, records });
    }
    return { topicId: group.topicId, partition: group.partition, highWatermark, lag };
  }
}
