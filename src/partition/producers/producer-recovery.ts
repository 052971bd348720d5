/**
 * Brings the state of idempotent producers back: from the file a clean stop left, or from the batch
 * headers of the log. The log is the truth; the file only saves the reading. Shard thread, start
 * and stop, and rarely after a deep truncation.
 */
import { LograftError } from '../../base/errors.js';
import { isShortage } from '../../base/shortage.js';
import { readWhole } from '../../base/small-file.js';
import { walkBatches } from '../../log/segment/batch-walk.js';
import type { Disk } from '../../log/disk/disk.js';
import type { PartitionLog } from '../../log/partition-log.js';
import { DamagedLogError } from '../../log/disk/storage-error.js';
import { crc32c } from '../../native/crc32c.js';
import { nextOffsetOf } from '../../records/batch.js';
import { parseProducers, serialiseProducers } from './producer-snapshot.js';
import { ProducerState } from './producer-state.js';

const SNAPSHOT = 'producer-state';
/** Headers are read from ranges of about this size; the records between them are skipped. */
const REPLAY_BYTES = 64 << 20;

export type ProducerRecoveryOptions = {
  readonly expirationMs: number;
  readonly isCleanStop: boolean;
  /** The file is there, and is not what was written. */
  readonly onDamaged?: (name: string) => void;
};

/** The state that belongs to a log that was just opened. */
export function openProducers(
  disk: Disk,
  log: PartitionLog,
  options: ProducerRecoveryOptions,
): ProducerState {
  const producers = new ProducerState({ expirationMs: options.expirationMs });
  const path = `${log.directory}/${SNAPSHOT}`;
  // An empty one is what a power cut leaves of a file that was not synced.
  const isThere = options.isCleanStop && disk.fileSize(path) > 0;
  const snapshot = isThere ? parseProducers(readWhole(disk, path), crc32c) : null;
  if (isThere && snapshot === null) options.onDamaged?.(SNAPSHOT);
  if (snapshot !== null && snapshot.endOffset === log.logEnd.offset) {
    producers.restore(snapshot.endOffset, snapshot.producers);
  } else {
    replayProducers(disk, log, producers);
  }
  disk.unlink(path);
  return producers;
}

/**
 * Leaves the file for the next start, also where there are no producers: else that would read the
 * log to find none. Call it before the log is closed. Nothing is synced, because thousands of files
 * are written by one stop. A power cut after it may take the file or what is in it; it brings back
 * an older one only where the log is still the same, since closing a changed log syncs the folder.
 */
export function saveProducers(disk: Disk, log: PartitionLog, producers: ProducerState): void {
  if (producers.size === 0 && log.logStart.offset === log.logEnd.offset) return;
  const path = `${log.directory}/${SNAPSHOT}`;
  try {
    writeWhole(disk, path, serialiseProducers(producers, crc32c));
  } catch (error) {
    if (!isShortage(error)) throw error;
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
 * Reads every batch header of the log into an empty state. Throws DamagedLogError where one batch
 * does not follow on the other: after a clean stop nobody has looked at them yet.
 */
export function replayProducers(disk: Disk, log: PartitionLog, producers: ProducerState): void {
  const end = log.logEnd.offset;
  let offset = log.logStart.offset;
  let before = offset;
  try {
    while (offset < end) {
      const range = log.locate(offset, REPLAY_BYTES, end);
      if (range === null) throw new DamagedLogError(before);
      let expected = range.baseOffset;
      const rangeEnd = {
        offset: range.nextOffset,
        filePosition: range.filePosition + range.length,
      };
      walkBatches(disk, range, range.filePosition, rangeEnd, (header) => {
        if (header.baseOffset !== expected) throw new DamagedLogError(before);
        before = expected;
        expected = nextOffsetOf(header);
        producers.replayed(header, header.baseOffset);
        return true;
      });
      if (expected !== range.nextOffset) throw new DamagedLogError(before);
      offset = expected;
    }
  } catch (error) {
    const isUnreadable = error instanceof LograftError && error.code === 'CORRUPT';
    throw isUnreadable ? new DamagedLogError(before) : error;
  }
}
