/** The input and output of one cleaning pass. Both are plain data, so they can cross threads. */
import type { LograftError } from '../../base/errors.js';
import type { Offset, WallMs } from '../../base/units.js';
import type { AbortedTransaction } from '../../records/transaction-marker.js';
import type { CleanerState } from './cleaner-state.js';
import type { CleaningPlan } from './cleaning-plan.js';
import type { CleanedSegment } from './manifest.js';

export type CleanJob = {
  /** Must end at or below the last stable offset. */
  readonly plan: CleaningPlan;
  readonly state: CleanerState;
  /** All that have records in the plan, including those whose marker lies beyond it. */
  readonly aborted: readonly AbortedTransaction[];
  /** Every replica has cleaned up to here. Tombstones and markers are removed only below it. */
  readonly horizonOffset: Offset;
  readonly nowMs: WallMs;
  readonly deleteRetentionMs: number;
  readonly keyMapBytesMax: number;
  /** Reads and writes together. */
  readonly bytesPerSecondMax: number;
};

export type CleanStats = {
  bytesRead: number;
  bytesWritten: number;
  recordsRemoved: number;
  keyMapBytes: number;
};

export type CleanResult = {
  /** They cover the whole plan. */
  readonly segments: CleanedSegment[];
  /** Its `cleanedOffset` is below the end of the plan if the key map filled up. */
  readonly state: CleanerState;
  readonly stats: CleanStats;
};

/** Errors: CorruptLogError, STORAGE_FULL, STORAGE_FAILED, and CLOSED for a cancelled job. */
export type CleanDone = (outcome: CleanResult | LograftError) => void;

export interface Cleaner {
  /**
   * Returns a function that cancels the job. `done` is called once, asynchronously, when the job
   * has closed its files. After an error the caller deletes the output.
   */
  clean(job: CleanJob, done: CleanDone): () => void;
}
