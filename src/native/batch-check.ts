/**
 * Request and result types for verifying a segment's batches on a background thread.
 * `native/core/batch_check.h` lists the checks.
 */
import type { FilePosition, LeaderEpoch, Offset } from '../base/units.js';
import { NATIVE_CONSTANTS } from './constants.js';

/** A segment's index files; `offsetEntry` and `timeEntry` are the next entries to compare. */
export type IndexCheckCursor = {
  readonly offsetPath: string;
  readonly timePath: string;
  readonly offsetEntry: number;
  readonly timeEntry: number;
};

export type BatchCheck = {
  /** Where a batch begins. */
  readonly from: FilePosition;
  /** The check stops here at the latest. A batch may extend past it. */
  readonly to: FilePosition;
  readonly baseOffset: Offset;
  /** The start of the next epoch. The check stops before it. */
  readonly untilOffset: Offset;
  /** First offset of the segment. */
  readonly segmentBase: Offset;
  /** Null skips the indexes. */
  readonly indexes: IndexCheckCursor | null;
};

/** In the order of the C++ enum, after "none". */
export const BATCH_CORRUPTIONS = ['torn-tail', 'bad-header', 'bad-crc', 'hole'] as const;
export type BatchCorruption = (typeof BATCH_CORRUPTIONS)[number];

export type BatchReport = {
  /** The end of the last valid batch. */
  readonly end: FilePosition;
  readonly nextOffset: Offset;
  /** The epoch of all checked batches; -1 if there were none. */
  readonly epoch: LeaderEpoch;
  /** The corruption found at `end`; null if the check stopped for another reason. */
  readonly damage: BatchCorruption | null;
  readonly isOffsetIndexValid: boolean;
  readonly isTimeIndexValid: boolean;
  readonly offsetEntry: number;
  readonly timeEntry: number;
};

/** The report is null on error. */
export type BatchCheckDone = (error: Error | null, report: BatchReport | null) => void;

const FIELDS = new Float64Array(NATIVE_CONSTANTS.BATCH_CHECK_FIELD_COUNT);

/** Decodes the fields that `take` fills in. */
export function readReport(take: (fields: Float64Array) => void): BatchReport {
  take(FIELDS);
  const at = (index: number): number => FIELDS[index] as number;
  return {
    end: at(0),
    nextOffset: at(1),
    epoch: at(2),
    damage: BATCH_CORRUPTIONS[at(3) - 1] ?? null,
    isOffsetIndexValid: at(4) === 1,
    isTimeIndexValid: at(5) === 1,
    offsetEntry: at(6),
    timeEntry: at(7),
  };
}
