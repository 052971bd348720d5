/** Reads the batch headers and transaction markers of a log. Blocks the shard thread. */
import { LograftError } from '../../base/errors.js';
import type { FilePosition, Offset } from '../../base/units.js';
import type { Disk, DiskFile } from '../../log/disk/disk.js';
import { CorruptLogError } from '../../log/disk/storage-error.js';
import type { PartitionLog } from '../../log/partition-log.js';
import { walkBatches } from '../../log/segment/batch-walk.js';
import { crc32c } from '../../native/crc32c.js';
import { type BatchHeader, CONTROL_BIT, hasValidCrc, nextOffsetOf } from '../../records/batch.js';
import { type MarkerRecord, readMarker } from '../../records/transaction-marker.js';

/** Headers are read from ranges of about this size; the records between them are skipped. */
const RANGE_BYTES = 64 << 20;

/**
 * Visits the batches from the boundary `from` until `visit` returns false. Throws CorruptLogError
 * if the offsets are not contiguous, which recovery does not check after a clean stop.
 */
export function walkHeaders(
  disk: Disk,
  log: PartitionLog,
  from: Offset,
  visit: (header: BatchHeader, marker: MarkerRecord | null) => boolean,
): void {
  const end = log.logEnd.offset;
  let offset = from;
  let before = offset;
  try {
    while (offset < end) {
      const range = log.locate(offset, RANGE_BYTES, end);
      if (range === null) throw new CorruptLogError(before);
      let expected = range.baseOffset;
      const rangeEnd = {
        offset: range.nextOffset,
        filePosition: range.filePosition + range.length,
      };
      const reached = walkBatches(disk, range, range.filePosition, rangeEnd, (header, at) => {
        if (header.baseOffset !== expected) throw new CorruptLogError(before);
        before = expected;
        expected = nextOffsetOf(header);
        return visit(header, markerAt(disk, range, at, header));
      });
      if (reached < rangeEnd.filePosition) return;
      if (expected !== range.nextOffset) throw new CorruptLogError(before);
      offset = expected;
    }
  } catch (error) {
    const isUnreadable = error instanceof LograftError && error.code === 'CORRUPT';
    throw isUnreadable ? new CorruptLogError(before) : error;
  }
}

/** Verifies the CRC, because a single bit tells an abort from a commit. */
function markerAt(
  disk: Disk,
  file: DiskFile,
  filePosition: FilePosition,
  { attributes, sizeBytes, baseOffset, producerId, baseSequence }: BatchHeader,
): MarkerRecord | null {
  // Only a marker has a producer and no sequence, so one that lost its control bit is noticed.
  if ((attributes & CONTROL_BIT) === 0 && (producerId < 0 || baseSequence >= 0)) return null;
  const bytes = Buffer.allocUnsafe(sizeBytes);
  const isWhole = disk.readAt(file, filePosition, bytes, 0, sizeBytes) === sizeBytes;
  if (!isWhole || !hasValidCrc(bytes, 0, sizeBytes, crc32c)) throw new CorruptLogError(baseOffset);
  return readMarker(bytes, 0);
}
