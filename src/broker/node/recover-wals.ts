/**
 * Processes the previous run's write-ahead logs before the shards start: replays data into
 * segments, and moves Raft state to the shard that now owns each partition. Blocks the main thread.
 */
import { LograftError } from '../../base/errors.js';
import type { PartitionKey } from '../../base/partition-key.js';
import { shardOf } from '../../base/hash.js';
import type { Disk } from '../../log/disk/disk.js';
import {
  replayDataWals,
  redistributeWals as settleGroups,
} from '../../log/wal/state/wal-shards.js';
import type { Logger } from '../../observability/logger.js';
import { LocalReplicas } from '../shard/local-replicas.js';

export type WalRecoveryOptions = {
  readonly disk: Disk;
  readonly nodeDir: string;
  readonly shards: number;
  /** Size of one WAL file. */
  readonly fileBytes: number;
  /** After a clean stop, all data is already in the segments. */
  readonly isCleanStop: boolean;
  readonly logger: Logger;
};

/** Returns true if synced data is corrupt. */
export function recoverWals(options: WalRecoveryOptions): boolean {
  const { disk, nodeDir, shards, fileBytes, isCleanStop, logger } = options;
  const isDamaged = !isCleanStop && drainBatches(options);
  const hasMoved = settleGroups({
    disk,
    root: `${nodeDir}/wal`,
    shards,
    ownerOf: ({ topicId, partition }) => shardOf(topicId, partition, shards),
    fileBytes,
  });
  if (hasMoved) logger.info({ shards }, 'write-ahead logs moved to another shard count');
  return isDamaged;
}

function drainBatches({ disk, nodeDir, logger }: WalRecoveryOptions): boolean {
  let local: LocalReplicas | null = null;
  // Scan the folders only if there is something to replay.
  const folderOf = (group: PartitionKey): string | null => {
    if (local === null) {
      local = new LocalReplicas(disk, nodeDir, logger);
      local.scan(0, 1);
    }
    const folder = local.folderOf(group);
    const unreadable = local.unreadable.find(({ partition }) => partition === group.partition);
    if (folder !== null || unreadable === undefined) return folder;
    // The WAL is reused after this replay, so skipping the folder would lose acknowledged records.
    throw new LograftError(
      'STORAGE_FAILED',
      `cannot replay the write-ahead log in ${nodeDir}: ${unreadable.error.message}`,
      'make the folder readable, or move it away to restore it from other replicas',
    );
  };
  const { batches, bytes, isDamaged } = replayDataWals(disk, `${nodeDir}/wal`, folderOf);
  if (batches > 0) logger.info({ batches, bytes }, 'write-ahead log replayed');
  if (isDamaged) logger.error({}, 'the write-ahead log is corrupt: replicas recover from peers');
  return isDamaged;
}
