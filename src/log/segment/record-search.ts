/** Finds a record by timestamp within one batch. */
import type { Offset, WallMs } from '../../base/units.js';
import { type BatchHeader, CODEC_MASK, LOG_APPEND_TIME_BIT } from '../../records/batch.js';
import { type Decompress, iterateRecords } from '../../records/records.js';
import type { TimestampOffset } from '../log-types.js';

export type OffsetRange = { readonly startOffset: Offset; readonly endOffset: Offset };

type RecordQuery = OffsetRange & {
  readonly timestamp: WallMs;
  /** Without it, a compressed batch is not read and the result may be rough. */
  readonly decompress: Decompress | undefined;
};

/** The first record in the range that is at or after the timestamp. */
export function findRecord(
  header: BatchHeader,
  readBatch: () => Buffer,
  { startOffset, endOffset, timestamp, decompress }: RecordQuery,
): TimestampOffset | null {
  const { baseOffset, attributes, leaderEpoch } = header;
  if ((attributes & CODEC_MASK) !== 0 && decompress === undefined) {
    const offset = Math.max(baseOffset, startOffset);
    if (offset >= endOffset) return null;
    const found = { offset, leaderEpoch, ...timeInside(header, offset, timestamp) };
    // Compaction may have removed the record at this offset.
    return header.recordCount > header.lastOffsetDelta ? found : { ...found, isRough: true };
  }
  for (const record of iterateRecords(readBatch(), 0, decompress)) {
    if (record.timestamp < timestamp || record.offset < startOffset) continue;
    if (record.offset >= endOffset) return null;
    return { offset: record.offset, timestamp: record.timestamp, leaderEpoch };
  }
  return null;
}

/** Estimates from the header alone the first timestamp >= `timestamp`, starting at `offset`. */
function timeInside(
  { attributes, baseOffset, baseTimestamp, maxTimestamp, recordCount }: BatchHeader,
  offset: Offset,
  timestamp: WallMs,
): Pick<TimestampOffset, 'timestamp' | 'isRough'> {
  const hasOneTimestamp = (attributes & LOG_APPEND_TIME_BIT) !== 0 || recordCount === 1;
  if (hasOneTimestamp) return { timestamp: maxTimestamp };
  // Only an estimate: the first record may have a timestamp delta too.
  const isFirst = offset === baseOffset && baseTimestamp >= timestamp;
  return {
    timestamp: isFirst ? Math.min(baseTimestamp, maxTimestamp) : maxTimestamp,
    isRough: true,
  };
}
