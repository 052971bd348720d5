/** A leader's choice of the next compaction point and tombstone horizon. Shard thread. */
import type { CompactionLimits } from '../../base/control-entry.js';
import type { Offset, WallMs } from '../../base/units.js';
import { duePoint } from '../../log/compaction/cleaning-due.js';
import type { CompactionConfig } from '../../log/log-config.js';
import type { Partition } from '../partition.js';
import { advanceHorizon } from './tombstone-horizon.js';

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
  const segments = log.dirtySegments();
  const active = segments.pop();
  // No append will roll the active segment of an idle log. Cleaning it does.
  if (active !== undefined && nowMs - active.firstTimestamp > log.config.segmentMs) {
    segments.push(active);
  }
  const dirty = segments
    .filter(({ sizeBytes }) => sizeBytes > 0)
    .map((segment) => ({ ...segment, endOffset: segment.nextOffset }));
  const limitOffset = Math.min(lastStableOffset, heldOffset);
  return duePoint({ config, nowMs, cleanBytes: log.prefix.sizeBytes, dirty, limitOffset });
}
