/** The options of a shard, and the description of a replica that it opens. */
import type { Clock } from '../../base/clock.js';
import type { PartitionKey, VoterId } from '../../base/partition-key.js';
import type { Prng } from '../../base/prng.js';
import type { LeaderEpoch, Offset } from '../../base/units.js';
import type { DataWal } from '../../log/wal/data/data-wal.js';
import type { Disk } from '../../log/disk/disk.js';
import type { Wal } from '../../log/wal/state/wal.js';
import type { Logger } from '../../observability/logger.js';
import type { ShardCounters } from '../../observability/shard-counters.js';
import type { TargetVoters } from '../../raft/membership-plan.js';
import type { ElectionReason } from '../../raft/ready.js';
import type { PeerLiveness, PeerTransport, ReplicationTuning } from '../../replication/replica.js';
import type { ReadFromLeader } from './batch-repairer.js';
import type { TransactionVerifier } from '../access.js';
import type { CompactionOptions } from '../compaction/compaction-options.js';
import type { Partition, PublishLimits } from '../partition.js';
import type { BatchCodecs } from '../../records/batch-codecs.js';
import type { PartitionAccess } from '../access.js';
import type { SegmentAge } from './expiry-check.js';

/** A local replica as the cluster image describes it. `configs` are the effective ones. */
export type PartitionSpec = {
  readonly group: PartitionKey;
  readonly topic: string;
  readonly isInternal: boolean;
  readonly configs: Readonly<Record<string, string>>;
  /** The initial voters. Voter changes in the partition's log override them. */
  readonly voters: readonly VoterId[];
  /** The target voters, or null if the partition was never reassigned. */
  readonly wish?: TargetVoters | null | undefined;
  /** This node was not an initial voter. See `PartitionLogOptions`. */
  readonly isLate?: boolean | undefined;
  /** The log is corrupt from this offset on. See {@link ShardOptions.onCorruption}. */
  readonly suspectFrom?: Offset | undefined;
  /** The log has failed in this process, so it is recovered as after a process crash. */
  readonly hasFailed?: boolean | undefined;
};

export type ShardOptions = {
  readonly self: VoterId;
  /** The node's data directory. */
  readonly directory: string;
  readonly disk: Disk;
  readonly wal: Wal;
  /** Holds batches of `synced` topics; without it their segments are synced. */
  readonly batches?: DataWal | undefined;
  /** The data WAL was corrupt at startup. */
  readonly areBatchesLost?: boolean | undefined;
  /** Validates and recompresses batches. */
  readonly codecs: BatchCodecs;
  readonly segmentAge?: SegmentAge | undefined;
  readonly limits?: PublishLimits;
  /** Whether every node can receive batches above LEGACY_BATCH_BYTES_MAX; by default not. */
  readonly hasLargeBatches?: () => boolean;
  /** Without it, batches that would open a transaction are refused. */
  readonly verifyTransaction?: TransactionVerifier | undefined;
  readonly transport: PeerTransport;
  /** The state of the peer links. Without it, no partition becomes quiescent. */
  readonly liveness?: PeerLiveness | undefined;
  readonly clock: Clock;
  readonly random: Prng;
  readonly tuning: ReplicationTuning;
  readonly logger: Logger;
  /** Shared with the main thread. Defaults to private counters. */
  readonly counters?: ShardCounters | undefined;
  readonly isCleanStop: boolean;
  readonly isPageCacheLost: boolean;
  /** log.free.bytes.min */
  readonly freeBytesMin: number;
  /** producer.id.expiration.ms */
  readonly producerExpirationMs: () => number;
  /** log.retention.check.interval.ms */
  readonly retentionCheckMs: number;
  /** This shard's share of replica.move.bytes.per.second */
  readonly copyBytesPerSecond: number;
  /** log.scrub.interval.ms */
  readonly scrubIntervalMs: number;
  /** log.scrub.bytes.per.second */
  readonly scrubBytesPerSecond: number;
  /** Without it, a corrupt replica is truncated instead of repaired in place. */
  readonly readFromLeader?: ReadFromLeader | undefined;
  /** Without it, a follower that lags on a low disk frees space only when it is reset. */
  readonly leaderOf?: ((key: PartitionKey) => Pick<PartitionAccess, 'offsetFor'>) | undefined;
  /** Without it, nothing is compacted. */
  readonly compaction?: CompactionOptions | undefined;
  /** Role, epoch or serving state of a partition changed. */
  readonly onLeadership: (partition: Partition) => void;
  /** This node has won an election. */
  readonly onElected?: (
    topic: string,
    group: PartitionKey,
    leaderEpoch: LeaderEpoch,
    reason: ElectionReason,
  ) => void;
  /** Close the replica and open it again with `suspectFrom`: its peers will repair it. */
  readonly onCorruption: (group: PartitionKey, from: Offset) => void;
  /** Schedules {@link Shard.turn} for a change that did not come from a socket. */
  readonly wantTurn: (afterMs?: number) => void;
};
