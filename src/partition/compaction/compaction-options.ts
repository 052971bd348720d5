/** What compaction needs from the broker and from its shard. Types only. */
import type { Clock } from '../../base/clock.js';
import type { VoterId } from '../../base/partition-key.js';
import type { Offset } from '../../base/units.js';
import type { Cleaner } from '../../log/compaction/clean-job.js';
import type { Disk } from '../../log/disk/disk.js';
import type { Logger } from '../../observability/logger.js';
import type { Repairs } from '../../observability/repairs.js';
import type { ShardCounters } from '../../observability/shard-counters.js';
import type { ReplicationThrottle } from '../../replication/replication-throttle.js';
import type { Partition } from '../partition.js';
import type { ReadPrefix } from './prefix-rpc.js';

export type CompactionOptions = {
  readonly cleaner: Cleaner;
  readonly readPrefix: ReadPrefix;
  /** Whether the cluster's feature level allows compaction entries. */
  readonly isEnabled: () => boolean;
  /** log.cleaner.backoff.ms */
  readonly backoffMs: number;
  /** log.cleaner.replica.wait.ms */
  readonly replicaWaitMs: number;
  /** This shard's share of log.cleaner.dedupe.buffer.size */
  readonly keyMapBytesMax: number;
  /** This shard's share of log.cleaner.io.max.bytes.per.second */
  readonly bytesPerSecondMax: number;
  /** The most bytes of a prefix in one response. */
  readonly chunkBytes: number;
};

export type CompactionContext = CompactionOptions & {
  readonly self: VoterId;
  readonly disk: Disk;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly counters: ShardCounters;
  readonly repairs: Repairs;
  readonly copies: ReplicationThrottle;
  readonly directory: string;
  /** log.free.bytes.min */
  readonly freeBytesMin: number;
  /** The cleaner found a corrupt batch. */
  readonly onCorruption: (partition: Partition, offset: Offset) => void;
};
