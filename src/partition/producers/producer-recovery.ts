/**
 * Restores producer state from the snapshot of a clean stop, or else from the log's batch headers.
 * Runs on the shard thread at startup and shutdown, and after a deep truncation.
 */
import { isResourceExhausted } from '../../base/resource-exhaustion.js';
import { readWhole, writeWhole } from '../../base/small-file.js';
import type { Disk } from '../../log/disk/disk.js';
import type { PartitionLog } from '../../log/partition-log.js';
import { crc32c } from '../../native/crc32c.js';
import { AbortedFiles } from '../transactions/aborted-files.js';
import type { TransactionIndexOptions } from '../transactions/transaction-index.js';
import { walkHeaders } from './header-walk.js';
import { parseProducers, serializeProducers } from './producer-snapshot.js';
import { ProducerState } from './producer-state.js';

const SNAPSHOT = 'producer-state';

export type ProducerRecoveryOptions = {
  readonly isCleanStop: boolean;
  /** The snapshot exists but is corrupt. */
  readonly onCorruption?: (name: string) => void;
  readonly limits?: Pick<TransactionIndexOptions, 'pageEntries' | 'endedMax'>;
};

/** Loads the producer state of a newly opened log. */
export function openProducers(
  disk: Disk,
  log: PartitionLog,
  options: ProducerRecoveryOptions,
): ProducerState {
  const store = new AbortedFiles(disk, log.directory);
  const producers = new ProducerState({ ...options.limits, store });
  const path = `${log.directory}/${SNAPSHOT}`;
  // A power cut can leave the unsynced file empty.
  const isThere = options.isCleanStop && disk.fileSize(path) > 0;
  const snapshot = isThere ? parseProducers(readWhole(disk, path), crc32c) : null;
  if (isThere && snapshot === null) options.onCorruption?.(SNAPSHOT);
  const isCurrent = snapshot !== null && snapshot.endOffset === log.logEnd.offset;
  // Only the snapshot refers to the pages of the last run.
  if (!isCurrent && log.logEnd.offset > 0) store.removeAll();
  if (isCurrent) {
    producers.restore(snapshot.endOffset, snapshot.producers, snapshot.transactions);
  } else {
    replayProducers(disk, log, producers);
  }
  disk.unlink(path);
  return producers;
}

/**
 * Writes the snapshot; call it before closing the log. An empty state is written too, to spare the
 * next start a scan. The file is not synced, because a shutdown writes thousands. A power cut may
 * lose it, but restores an older one only for an unchanged log: closing a changed log syncs the
 * folder.
 */
export function saveProducers(disk: Disk, log: PartitionLog, producers: ProducerState): void {
  if (producers.size === 0 && log.logStart.offset === log.logEnd.offset) return;
  const path = `${log.directory}/${SNAPSHOT}`;
  try {
    writeWhole(
      disk,
      path,
      serializeProducers(producers, crc32c, producers.transactions.snapshot()),
    );
  } catch (error) {
    if (!isResourceExhausted(error)) throw error;
    // The next start reads the log.
    disk.unlink(path);
  }
}

/**
 * Rebuilds the state from `base`, by default that of the compacted prefix, and the batches after
 * it. Throws CorruptLogError.
 */
export function replayProducers(
  disk: Disk,
  log: PartitionLog,
  producers: ProducerState,
  base = log.prefix.state && parseProducers(log.prefix.state, crc32c),
): void {
  const from = base?.endOffset ?? log.logStart.offset;
  if (base === null) producers.reset();
  else producers.restore(from, base.producers, base.transactions);
  walkHeaders(disk, log, from, (header, marker) => {
    producers.replayed(header, header.baseOffset, marker);
    return true;
  });
}
