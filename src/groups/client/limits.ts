/** Timeouts and bounds of client groups. */

const MiB = 1 << 20;

/** How long the coordinator holds a thread's poll. The next poll is the thread's heartbeat. */
export const POLL_MS = 3_000;

/** A thread's members lapse this long after its last request. */
export const SOURCE_TIMEOUT_MS = 3 * POLL_MS;

/** How long a new coordinator waits for the members that its predecessor knew. */
export const REJOIN_MS = 5_000;

/** RocketMQ's value. Its clients renew every 20 s, and trust a lock for 30 s. */
export const LOCK_MS = 60_000;

/** A thread drops an offset that it could not write for this long: its queue may have moved. */
export const UNWRITTEN_MS_MAX = 30_000;

/** A queue is shown as assigned to the member that has committed it within this time. */
export const READER_MS = 30_000;

/** An unchanged offset is written again after this time, so that it does not expire. */
export const REWRITE_MS = 3_600_000;

/** Further clients wait until a member leaves. */
export const MEMBERS_MAX = 1_000;

/** Threads that have members in one group. */
export const SOURCES_MAX = 4_096;

/** Ids, topics and details of one group, summed over its threads. */
export const GROUP_BYTES_MAX = 32 * MiB;

/** Locks of one group. Further ones are not granted. */
export const LOCKS_MAX = 16_384;

/** A coordinator with this many member and lock records admits and grants no more. */
export const RECORDS_MAX = 1_000_000;
