/**
 * What the cleaner remembers about a log between jobs. It is stored with the cleaned segments, so
 * its property names are keys on disk. Pure.
 *
 * A tombstone's retention starts when it is first cleaned: until then a consumer can still read
 * the value that it deletes. Kafka writes that time into the batch (KIP-534). Here it is kept per
 * offset range, so that a batch need not be rewritten for it.
 */
import type { Offset, WallMs } from '../../base/units.js';

/** Offsets with tombstones, or with markers whose transactions have no records left. */
export type TombstoneRange = {
  readonly firstOffset: Offset;
  readonly endOffset: Offset;
  /** When the range was first cleaned, or later. */
  readonly cleanedMs: WallMs;
};

export type CleanerState = {
  /** Below this offset, each key has one record. */
  readonly cleanedOffset: Offset;
  /** Invariant: ascending, disjoint and below `cleanedOffset`. */
  readonly tombstones: readonly TombstoneRange[];
};

export const NEVER_CLEANED: CleanerState = { cleanedOffset: 0, tombstones: [] };
