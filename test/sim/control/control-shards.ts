/** The shard threads of one simulated process, and which of them a partition belongs to. */
import type { PartitionKey } from '#src/base/partition-key.js';
import { shardOf } from '#src/base/hash.js';
import type { ShardView } from '#src/broker/shard/shard-view.js';
import type { ReplicaStatus } from '#src/partition/access.js';
import type { Partition } from '#src/partition/partition.js';
import type { ControlShard } from './control-shard.js';

export class ControlShards {
  readonly all: readonly ControlShard[];

  constructor(all: readonly ControlShard[]) {
    this.all = all;
  }

  /** What a client's connection sees of the cluster: it is on some shard. */
  get view(): ShardView {
    return (this.all[0] as ControlShard).view;
  }

  get hasDiskFailed(): boolean {
    // A failed sync of the node's directory is not retried either, so it needs a restart.
    if (this.failures().some(({ failure }) => failure === 'EIO: /data')) return true;
    return this.all.some(({ wal, hasDiskFailed }) => wal.failure !== null || hasDiskFailed);
  }

  /** Every shard follows the image up to here. */
  get appliedOffset(): number {
    return Math.min(...this.all.map(({ view }) => view.image.appliedOffset));
  }

  owner({ topicId, partition }: PartitionKey): ControlShard {
    return this.all[shardOf(topicId, partition, this.all.length)] as ControlShard;
  }

  find(group: PartitionKey): Partition | undefined {
    return this.owner(group).shard.find(group);
  }

  /** Replicas that could not be opened. */
  failures(): ReplicaStatus[] {
    return this.all.flatMap(({ keeper }) => keeper.failures());
  }

  turn(): void {
    for (const shard of this.all) shard.turn();
  }
}
