/** Bounds and intervals of atomic commits. */

const KiB = 1024;
const MiB = 1024 * KiB;

/** The records of one commit, as they are encoded. */
export const COMMIT_BYTES_MAX = 32 * MiB;
/** Its sends and acks together. */
export const COMMIT_OPERATIONS_MAX = 20_000;
/** Bodies share batches of this size in the coordinator's log, which is read a batch at a time. */
export const BODY_BATCH_BYTES_MAX = 256 * KiB;

/** How long the response to a commit waits for its sends and acks to take effect. */
export const FINISH_WAIT_MS = 15_000;
/** How long a dispatcher holds prepared acks before it asks about them, and then between asks. */
export const PREPARED_WAIT_MS = 2_000;
/** An outcome is not evicted at a lower age, which is far above the time that callers retry. */
export const OUTCOME_AGE_MS_MIN = 300_000;

/** Per coordinator. A commit counts from its arrival until its sends and acks have taken effect. */
export const DEFAULT_COMMIT_LIMITS = {
  commitsMax: 20_000,
  operationsMax: 100_000,
  bytesMax: 256 * MiB,
  outcomesMax: 100_000,
};

export type CommitLimits = Readonly<typeof DEFAULT_COMMIT_LIMITS>;
