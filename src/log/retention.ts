/**
 * Computes the log start offset that retention proposes, which takes effect once a quorum commits
 * it. Expires whole segments, oldest first, and only below the high watermark. Pure.
 */
import type { Offset, WallMs } from '../base/units.js';

export type RetainedSegment = {
  /** Offset after the segment's last record. */
  readonly nextOffset: Offset;
  readonly sizeBytes: number;
  /** Largest timestamp of its records, or the time of its last append if they have none. */
  readonly maxTimestamp: WallMs;
};

export type SegmentFile = {
  readonly path: string;
  readonly sizeBytes: number;
  readonly nextOffset: Offset;
};

export type RetentionRules = {
  /** -1 for no bound. */
  readonly retentionBytes: number;
  /** -1 for no bound. */
  readonly retentionMs: number;
};

/** The new log start offset, or null if nothing has expired. `segments` are oldest first. */
export function proposeLogStart(
  segments: readonly RetainedSegment[],
  rules: RetentionRules,
  nowMs: WallMs,
  highWatermark: Offset,
): Offset | null {
  let excessBytes = rules.retentionBytes < 0 ? -1 : totalBytes(segments) - rules.retentionBytes;
  let proposed: Offset | null = null;
  for (const segment of segments) {
    if (segment.sizeBytes === 0 || segment.nextOffset > highWatermark) break;
    const isTooMuch = excessBytes >= segment.sizeBytes;
    if (!isTooMuch && !isTooOld(segment, rules.retentionMs, nowMs)) break;
    excessBytes -= segment.sizeBytes;
    proposed = segment.nextOffset;
  }
  return proposed;
}

export function totalBytes(segments: readonly RetainedSegment[]): number {
  return segments.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
}

function isTooOld(segment: RetainedSegment, retentionMs: number, nowMs: WallMs): boolean {
  if (retentionMs < 0) return false;
  return nowMs - segment.maxTimestamp > retentionMs;
}
