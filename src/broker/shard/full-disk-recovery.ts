/**
 * Recovers a shard's WALs and replicas that failed on a full disk, once there is space again. It
 * takes the steps of a restart, so no failed write or sync is retried on its own pages: the state
 * WAL is rewritten, the data WAL is replayed, and the replicas are reopened and scanned. Shard
 * thread.
 */
import { LograftError } from '../../base/errors.js';
import type { PartitionKey } from '../../base/partition-key.js';
import { isCausedByNoSpace } from '../../base/resource-exhaustion.js';
import type { MonotonicMs } from '../../base/units.js';
import type { Disk } from '../../log/disk/disk.js';
import type { DataWal } from '../../log/wal/data/data-wal.js';
import { replayDataWal } from '../../log/wal/data/data-wal-replay.js';
import type { Wal } from '../../log/wal/state/wal.js';
import type { Logger } from '../../observability/logger.js';
import type { Partition } from '../../partition/partition.js';
import type { Shard } from '../../partition/shard/shard.js';
import { RecoveryAttempts } from '../node/recovery-attempts.js';
import type { LocalReplicas } from './local-replicas.js';
import type { ReplicaReconciler } from './replica-reconciler.js';

export type FullDiskRecoveryOptions = {
  readonly disk: Disk;
  readonly wal: Wal;
  readonly dataWal: DataWal;
  readonly shard: Shard;
  readonly local: LocalReplicas;
  readonly reconciler: ReplicaReconciler;
  readonly logger: Logger;
};

export class FullDiskRecovery {
  readonly #options: FullDiskRecoveryOptions;
  readonly #attempts: RecoveryAttempts;

  constructor(options: FullDiskRecoveryOptions) {
    const { disk, wal, dataWal, logger } = options;
    this.#options = options;
    this.#attempts = new RecoveryAttempts({
      logger,
      freeBytes: () => disk.freeBytes(wal.directory),
      hasFailed: () =>
        [wal.failure, dataWal.failure].some(isCausedByNoSpace) ||
        this.#failedPartitions().length > 0,
      recover: () => this.#recover(),
    });
  }

  tick(nowMs: MonotonicMs): void {
    this.#attempts.tick(nowMs);
  }

  #failedPartitions(): Partition[] {
    const failed: Partition[] = [];
    for (const partition of this.#options.shard.partitions) {
      const { log, replica } = partition;
      if (isCausedByNoSpace(log.failure ?? replica.failure)) failed.push(partition);
    }
    return failed;
  }

  /** Replicas stay open, and failed, until their acknowledged batches are back in the segments. */
  #recover(): void {
    const { wal, dataWal, local, reconciler, logger } = this.#options;
    if (isCausedByNoSpace(wal.failure)) wal.recover();
    wal.flushNow();
    const failed = this.#failedPartitions();
    const folders = new Set(failed.map(({ group }) => local.folderOf(group)));
    for (const { log } of failed) this.#options.disk.clearWriteFailure(log.directory);
    if (isCausedByNoSpace(dataWal.failure)) {
      dataWal.recover(() => this.#replay((group) => local.folderOf(group)));
    } else {
      dataWal.commitNow();
      this.#replay((group) => (folders.has(local.folderOf(group)) ? local.folderOf(group) : null));
    }
    logger.warn({ replicas: failed.length }, 'reopening the replicas that failed on a full disk');
    reconciler.recover(failed.map(({ group }) => group));
  }

  #replay(folderOf: (group: PartitionKey) => string | null): void {
    const { disk, wal } = this.#options;
    if (!replayDataWal({ disk, directory: wal.directory, folderOf }).isDamaged) return;
    throw new LograftError('STORAGE_FAILED', 'the data WAL is corrupt', 'restart the node');
  }
}
