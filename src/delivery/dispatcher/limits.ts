/** Bounds and intervals of the dispatcher. Bounds apply to one partition of one subscription. */

const MiB = 1024 * 1024;

/** Above this size of the tracked messages, no more are taken from the log. */
export const STATE_BYTES_MAX = 16 * MiB;
/** The estimated memory of a run with its index entries. */
export const RUN_BYTES = 192;
/** A reserve per message, because settling part of a run splits it and is never refused. */
export const MESSAGE_BYTES = 64;
/** Cancelled messages ahead of the position. They have their own bound, so they stall nothing. */
export const CANCELLED_COUNT_MAX = 131_072;
export const DETAIL_CHARS_MAX = 1_024;

/** Messages per request to the source, and per lease response. */
export const TAKE_COUNT_MAX = 8_192;
/** Up to this many ready messages are dealt singly. Blocks cost less to track, read and settle. */
export const ROUND_ROBIN_COUNT_MAX = 32;
/** The consumers that an audit lists. */
export const HOLDERS_MAX = 16;
/** Calls that have not been responded to. */
export const CALLS_PENDING_MAX = 65_536;
/** A state record ends with the subscription that takes it past this size. */
export const RECORD_BYTES_TARGET = MiB;
/** How long a write may wait to share its commit with a lease. */
export const WRITE_DELAY_MS_MAX = 25;

/** No lease times out this soon after loading, because its owner could not ack or extend it. */
export const LEASE_GRACE_MS = 5_000;
/** How long a lease request waits for the source beyond its own wait time. */
export const SOURCE_PATIENCE_MS = 3_000;
export const SOURCE_RETRY_MS = 100;
export const SOURCE_POLL_MS = 60_000;
/** Timers for wall-clock times check at least this often, because that clock can jump. */
export const WALL_CHECK_MS = 5_000;

/** The least time between measurements of a changing backlog, without and with a length limit. */
export const MEASURE_INTERVAL_MS = 1_000;
export const MEASURE_INTERVAL_LIMITED_MS = 10;
/** The same with a dead-letter exchange, once nothing has been delivered for this long. */
export const MEASURE_INTERVAL_EXPIRING_MS = 20;
/** Takes per measurement. The rest is left to the next, so that leases get their turn. */
export const MEASURE_TAKES_MAX = 16;
/** The source counts unfiltered messages, so this many are read ahead for exact small counts. */
export const FILTER_AHEAD_COUNT = 1_024;

/** Message groups that stay with their consumer although they have no tracked message. */
export const IDLE_GROUPS_MAX = 16_384;
/** One request to the source: the messages of one classifier, and the text of all classifiers. */
export const CLASSIFY_BATCH_MAX = 2_048;
export const CLASSIFY_CHARS_MAX = 262_144;
/** A label index is rebuilt rather than given a longer list of messages to go back to. */
export const UNLABELLED_COUNT_MAX = 16_384;
/** The label indexes without a waiting request: their number, total entries and lifetime. */
export const IDLE_LABEL_INDEXES_MAX = 1_024;
export const IDLE_LABELS_MAX = 262_144;
export const IDLE_LABEL_INDEX_MS = 60_000;

export const MOVE_BACKOFF_MS_MIN = 1_000;
export const MOVE_BACKOFF_MS_MAX = 30_000;
