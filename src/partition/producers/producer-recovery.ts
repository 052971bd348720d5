/**
 * Restores producer state from the snapshot of a clean stop, or else from the log's batch headers.
 * Runs on the shard thread at startup and shutdown, and after a deep truncation.
 */
import { LograftError } from '../../base/errors.js';
import { isResourceExhausted } from '../../base/resource-exhaustion.js';
import { readWhole } from '../../base/small-file.js';
import { walkBatches } from '../../log/segment/batch-walk.js';
import type { Disk } from '../../log/disk/disk.js';
import type { PartitionLog } from '../../log/partition-log.js';
import { CorruptLogError } from '../../log/disk/storage-error.js';
import { crc32c } from '../../native/crc32c.js';
import { nextOffsetOf } from '../../records/batch.js';
import { parseProducers, serializeProducers } from './producer-snapshot.js';
import { ProducerState } from './producer-state.js';

const SNAPSHOT = 'producer-state';
/** Headers are read from ranges of about this size; the records between them are skipped. */
const REPLAY_BYTES = 64 << 20;

export type ProducerRecoveryOptions = {
  readonly isCleanStop: boolean;
  /** The snapshot exists but is corrupt. */
  readonly onCorruption?: (name: string) => void;
};

/** Loads the producer state of a newly opened log. */
export function openProducers(
  disk: Disk,
  log: PartitionLog,
  options: ProducerRecoveryOptions,
): ProducerState {
  const producers = new ProducerState();
  const path = `${log.directory}/${SNAPSHOT}`;
  // A power cut can leave the unsynced file empty.
  const isThere = options.isCleanStop && disk.fileSize(path) > 0;
  const snapshot = isThere ? parseProducers(readWhole(disk, path), crc32c) : null;
  if (isThere && snapshot === null) options.onCorruption?.(SNAPSHOT);
  if (snapshot !== null && snapshot.endOffset === log.logEnd.offset) {
    producers.restore(snapshot.endOffset, snapshot.producers);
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
    writeWhole(disk, path, serializeProducers(producers, crc32c));
  } catch (error) {
    if (!isResourceExhausted(error)) throw error;
    // The next start reads the log.
    disk.unlink(path);
  }
}

function writeWhole(disk: Disk, path: string, bytes: Uint8Array): void {
  const file = disk.openFile(path, 'create');
  try {
    disk.writeAt(file, 0, bytes, 0, bytes.length);
  } finally {
    disk.close(file);
  }
}

/**
 * Replays all batch headers into an empty state. Throws CorruptLogError if the offsets are not
 * contiguous, which recovery does not check after a clean stop.
 */
export function replayProducers(disk: Disk, log: PartitionLog, producers: ProducerState): void {
  const end = log.logEnd.offset;
  let offset = log.logStart.offset;
  let before = offset;
  try {
    while (offset < end) {
      const range = log.locate(offset, REPLAY_BYTES, end);
      if (range === null) throw new CorruptLogError(before);
      let expected = range.baseOffset;
      const rangeEnd = {
        offset: range.nextOffset,
        filePosition: range.filePosition + range.length,
      };
      walkBatches(disk, range, range.filePosition, rangeEnd, (header) => {
        if (header.baseOffset !== expected) throw new CorruptLogError(before);
        before = expected;
        expected = nextOffsetOf(header);
        producers.replayed(header, header.baseOffset);
        return true;
      });
      if (expected !== range.nextOffset) throw new CorruptLogError(before);
      offset = expected;
    }
  } catch (error) {
    const isUnreadable = error instanceof LograftError && error.code === 'CORRUPT';
    throw isUnreadable ? new CorruptLogError(before) : error;
  }
}
