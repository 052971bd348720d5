/** A leader's choice of the next compaction point and tombstone horizon. Shard thread. */
import type { CompactionLimits } from '../../base/control-entry.js';
import type { Offset, WallMs } from '../../base/units.js';
import { duePoint } from '../../log/compaction/cleaning-due.js';
import type { CompactionConfig } from '../../log/log-config.js';
import type { PartitionLog } from '../../log/partition-log.js';
import type { Partition } from '../partition.js';
import { advanceHorizon } from './tombstone-horizon.js';

/** Old timestamps close the active segment at most this often, unless segment.ms is shorter. */
const ACTIVE_AGE_MS_MIN = 3_600_000;
/** A compacted log without appends for this long is cleaned to its end. */
const IDLE_MS = 86_400_000;

export type LimitsInput = {
  readonly config: CompactionConfig;
  readonly nowMs: WallMs;
  /** What the followers hold. Null leaves the point where it is. */
  readonly heldOffset: Offset | null;
};

/** Returns null if the committed limits should stay. */
export function nextLimits(partition: Partition, input: LimitsInput): CompactionLimits | null {
  const { replica } = partition;
  const { compaction } = partition.replica;
  const followers = replica.followerProgress().map(({ cleanedOffset }) => cleanedOffset);
  const limits = advanceHorizon(compaction, {
    cleanedOffset: Math.min(replica.cleanedOffset, ...followers),
    nowMs: input.nowMs,
    deleteRetentionMs: input.config.deleteRetentionMs,
  });
  // With `durability=cached`, a power failure can lose an entry that a replica has acted on.
  const reached = Math.max(partition.log.prefix.endOffset, compaction.pointOffset);
  const pointOffset = Math.max(reached, nextPoint(partition, input) ?? 0);
  const isSame = limits === compaction && pointOffset === compaction.pointOffset;
  return isSame ? null : { ...limits, pointOffset };
}

function nextPoint(partition: Partition, input: LimitsInput): Offset | null {
  const { log, lastStableOffset } = partition;
  const { compaction } = partition.replica;
  const { config, nowMs, heldOffset } = input;
  // Only cleaning prunes old entries, so a leader that cannot clean must not add more.
  if (heldOffset === null || log.logStart.offset < compaction.pointOffset) return null;
  return duePointOf(log, config, nowMs, Math.min(lastStableOffset, heldOffset));
}

/** The log's next compaction point, at most `limitOffset`, or null if none is due. */
export function duePointOf(
  log: PartitionLog,
  config: CompactionConfig,
  nowMs: WallMs,
  limitOffset: Offset,
): Offset | null {
  const { segmentMs } = log.config;
  const segments = log.dirtySegments();
  const isIdle = segments.every(({ lastAppendMs }) => nowMs - lastAppendMs > IDLE_MS);
  const active = segments.pop();
  // No append will roll the active segment of an idle log. Cleaning it does.
  const isActiveDue =
    active !== undefined &&
    nowMs - active.firstTimestamp > segmentMs &&
    nowMs - active.firstAppendMs > Math.min(segmentMs, ACTIVE_AGE_MS_MIN);
  if (isActiveDue) segments.push(active);
  const dirty = segments
    .filter(({ sizeBytes }) => sizeBytes > 0)
    .map((segment) => ({ ...segment, endOffset: segment.nextOffset }));
  // Any replica may hold replaced records in the segment that contains the last point. Only a point
  // at the log end frees them everywhere, so the size of an idle log's prefix does not delay it.
  const cleanBytes = isIdle ? 0 : log.prefix.sizeBytes;
  return duePoint({ config, nowMs, cleanBytes, dirty, limitOffset });
}
