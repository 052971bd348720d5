/** Timeouts and bounds of `service.clientGroups` on one thread. */

const KiB = 1024;

/** RocketMQ's clients wait 3 s for a response. */
export const CALL_MS = 2_500;

/** They wait only 1 s for a lock, and then assume that they did not get it. */
export const LOCK_RESPONSE_MS = 900;

/** Before a lock that came too late is released, so that the client's retry can claim it. */
export const WITHDRAW_DELAY_MS = 2_000;

/** Pending ones. Beyond it, a lock that came too late expires as usual. */
export const WITHDRAWALS_MAX = 256;

/** How long `Membership.ready` and `leave` wait for the coordinator. */
export const REGISTER_MS = 2_000;

/** Between the writes of offsets for which no caller waits, and between failed registrations. */
export const BACKGROUND_MS = 1_000;

/** Of a group id and of a client id. */
export const ID_BYTES_MAX = KiB;

export const DETAILS_BYTES_MAX = 64 * KiB;

/** Groups with members. Each keeps one call open. */
export const THREAD_GROUPS_MAX = 1_000;

/** The members of one group, which are sent in one call. */
export const REGISTRATION_BYTES_MAX = 4 * KiB * KiB;

/** The members of all groups. */
export const THREAD_BYTES_MAX = 64 * KiB * KiB;

/** Unwritten offsets of all groups. */
export const UNWRITTEN_MAX = 100_000;
