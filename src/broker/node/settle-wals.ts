/**
 * What a former life of the node left in its write-ahead logs is brought where it belongs before
 * any shard looks for it: batches into their segments, words of groups to the shard that owns them
 * now. Main thread, at start, blocking.
 */
import { LograftError } from '../../base/errors.js';
import type { GroupKey } from '../../base/group.js';
import { shardOf } from '../../base/hash.js';
import type { Disk } from '../../log/disk/disk.js';
import { drainBatchWals, settleWals as settleGroups } from '../../log/wal/state/wal-shards.js';
import type { Logger } from '../../observability/logger.js';
import { LocalReplicas } from '../shard/local-replicas.js';

export type SettleOptions = {
  readonly disk: Disk;
  /** The node's directory. */
  readonly nodeDir: string;
  readonly shards: number;
  /** Bytes of a file of a write-ahead log. */
  readonly fileBytes: number;
  /** Everything was brought to the segments when the node ended. */
  readonly isCleanStop: boolean;
  readonly logger: Logger;
};

/** True when a part of what had been synced is damaged. */
export function settleWals(options: SettleOptions): boolean {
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

function drainBatches({ disk, nodeDir, logger }: SettleOptions): boolean {
  let local: LocalReplicas | null = null;
  // Folders are looked at only when there is something for them.
  const folderOf = (group: GroupKey): string | null => {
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
  const { batches, bytes, isDamaged } = drainBatchWals(disk, `${nodeDir}/wal`, folderOf);
  if (batches > 0) logger.info({ batches, bytes }, 'write-ahead log replayed');
  if (isDamaged) logger.error({}, 'the write-ahead log is damaged: replicas rely on their peers');
  return isDamaged;
}
