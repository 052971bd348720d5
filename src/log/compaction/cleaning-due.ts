/** Decides whether a log is due for compaction, and up to where. Pure. */
import type { Offset, WallMs } from '../../base/units.js';
import type { CompactionConfig } from '../log-config.js';
import type { CleanerState } from './cleaner-state.js';

/** A sealed segment above the compaction point. */
export type DirtySegment = {
  readonly endOffset: Offset;
  readonly sizeBytes: number;
  readonly firstTimestamp: WallMs;
  readonly maxTimestamp: WallMs;
};

type DirtyLog = {
  readonly config: CompactionConfig;
  readonly nowMs: WallMs;
  /** Size of the log below the compaction point. */
  readonly cleanBytes: number;
  readonly dirty: readonly DirtySegment[];
  /** The point must not pass this offset. */
  readonly limitOffset: Offset;
};

type CleanedLog = {
  readonly config: CompactionConfig;
  readonly nowMs: WallMs;
  readonly state: CleanerState;
  /** How far this replica may clean. */
  readonly endOffset: Offset;
  /** Every replica has cleaned up to here. */
  readonly horizonOffset: Offset;
};

/** The next compaction point, or null if the current one should stay. */
export function duePoint({
  config,
  nowMs,
  cleanBytes,
  dirty,
  limitOffset,
}: DirtyLog): Offset | null {
  let point: Offset | null = null;
  let dirtyBytes = 0;
  let isOverdue = false;
  for (const segment of dirty) {
    // Without a minimum lag, a timestamp in the future must not hold compaction back.
    const isYoung = config.minLagMs > 0 && nowMs - segment.maxTimestamp < config.minLagMs;
    if (isYoung || segment.endOffset > limitOffset) break;
    point = segment.endOffset;
    dirtyBytes += segment.sizeBytes;
    isOverdue ||= nowMs - segment.firstTimestamp > config.maxLagMs;
  }
  return isOverdue || dirtyBytes > config.minDirtyRatio * (cleanBytes + dirtyBytes) ? point : null;
}

/** Whether a job would make progress: there are dirty records, or tombstones to remove. */
export function isCleaningDue({
  config,
  nowMs,
  state,
  endOffset,
  horizonOffset,
}: CleanedLog): boolean {
  return (
    state.cleanedOffset < endOffset ||
    state.tombstones.some(
      ({ firstOffset, cleanedMs }) =>
        firstOffset < horizonOffset && nowMs - cleanedMs >= config.deleteRetentionMs,
    )
  );
}
