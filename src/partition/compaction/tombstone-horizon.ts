/**
 * Advances the offset below which tombstones and transaction markers may be removed. Pure.
 *
 * A consumer may read a value from the last replica that still has it, and continue on any other.
 * So `delete.retention.ms` starts only when every replica has cleaned past the tombstone.
 */
import type { CompactionLimits } from '../../base/control-entry.js';
import type { Offset, WallMs } from '../../base/units.js';

/** Checkpoints closer than this fraction of the retention time are merged into the later one. */
const CHECKPOINTS_PER_RETENTION = 8;
const CHECKPOINTS_MAX = 2 * CHECKPOINTS_PER_RETENTION;

export type HorizonInput = {
  /** The lowest cleaned offset of all replicas, including learners and unreachable ones. */
  readonly cleanedOffset: Offset;
  readonly nowMs: WallMs;
  readonly deleteRetentionMs: number;
};

/** Returns `limits` itself if nothing changes. */
export function advanceHorizon(limits: CompactionLimits, input: HorizonInput): CompactionLimits {
  const next = withCheckpoint(limits, input);
  const index = next.cleaned.findLastIndex(
    ({ atMs }) => input.nowMs - atMs >= input.deleteRetentionMs,
  );
  const expired = next.cleaned[index];
  if (expired === undefined) return next;
  return { ...next, horizonOffset: expired.offset, cleaned: next.cleaned.slice(index + 1) };
}

/** The offset up to which every replica is known to have cleaned. */
export function cleanedEverywhere({ cleaned, horizonOffset }: CompactionLimits): Offset {
  return cleaned.at(-1)?.offset ?? horizonOffset;
}

function withCheckpoint(limits: CompactionLimits, input: HorizonInput): CompactionLimits {
  const { cleanedOffset: offset, nowMs, deleteRetentionMs } = input;
  if (offset <= cleanedEverywhere(limits)) return limits;
  const { cleaned } = limits;
  const lastMs = cleaned.at(-1)?.atMs ?? 0;
  const gapMs = lastMs - (cleaned.at(-2)?.atMs ?? Number.NEGATIVE_INFINITY);
  const isMerged =
    gapMs < deleteRetentionMs / CHECKPOINTS_PER_RETENTION || cleaned.length >= CHECKPOINTS_MAX;
  // An earlier leader's clock may have been ahead of this one.
  const atMs = Math.max(Math.floor(nowMs), lastMs);
  return { ...limits, cleaned: [...(isMerged ? cleaned.slice(0, -1) : cleaned), { offset, atMs }] };
}
