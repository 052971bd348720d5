/** Bounds and timeouts of the transaction coordinator. */

const MiB = 1024 * 1024;

/** Per partition of __transaction_state. At either limit, new transactional ids are refused. */
export const TRANSACTIONAL_IDS_MAX = 100_000;
export const STATE_BYTES_MAX = 64 * MiB;

export const TRANSACTION_PARTITIONS_MAX = 10_000;

/** max.message.bytes of __transaction_state. It fits the most partitions with the longest names. */
export const TRANSACTION_BATCH_BYTES_MAX = 4 * MiB;

/** How long a request waits for the previous transaction before it gets CONCURRENT_TRANSACTIONS. */
export const HOLD_MS_MAX = 1_000;

/** Per transactional id. A Produce request makes one for each of its partitions. */
export const HELD_REQUESTS_MAX = TRANSACTION_PARTITIONS_MAX;

/** Transactional ids that one tick checks for timeout and expiry. */
export const SWEEP_IDS_MAX = 2_000;

/** How long a partition leader waits for a marker to commit. */
export const MARKER_TIMEOUT_MS = 5_000;

/** Longer than any wait of the called node, so that its own error arrives first. */
export const CALL_TIMEOUT_MS = 7_000;

/** Backoff after a failed marker. A change of leaders ends it early. */
export const MARKER_RETRY_MS = 100;

export const MARKERS_PER_CALL_MAX = 1_000;
