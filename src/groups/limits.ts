/**
 * Fixed limits of the group coordinator. Too many groups, members or offsets produce an error code
 * instead of exhausting memory.
 */
import { DEFAULT_RUNTIME_TUNING, type RuntimeTuning } from '../coordinator/limits.js';

const KiB = 1024;

/** Groups of one coordinator; a further one is refused with COORDINATOR_NOT_AVAILABLE. */
export const GROUPS_MAX = 20_000;

/** Offsets per coordinator. Further ones get INVALID_COMMIT_OFFSET_SIZE. */
export const OFFSETS_MAX = 1_000_000;

/**
 * Size of the member ids, subscriptions and assignments in a group's record. Above it, a join fails
 * with GROUP_MAX_SIZE_REACHED and an assignment with MESSAGE_TOO_LARGE.
 */
export const GROUP_RECORD_BYTES_MAX = 1_000_000;

/**
 * Ids and subscriptions of one group in memory, where every protocol that is offered counts: Java's
 * consumers offer two, Connect three. A member beyond is refused with GROUP_MAX_SIZE_REACHED.
 */
export const GROUP_MEMORY_BYTES_MAX = 4 * GROUP_RECORD_BYTES_MAX;

/**
 * max.message.bytes of __consumer_offsets: one batch holds the largest record of a group, which
 * adds its name, its protocol's names and its leader's id to {@link GROUP_RECORD_BYTES_MAX}.
 */
export const OFFSETS_BATCH_BYTES_MAX = 2 * KiB * KiB;

/** Ids and subscriptions of one consumer group, which has a record per member. */
export const CONSUMER_GROUP_BYTES_MAX = 16 * GROUP_RECORD_BYTES_MAX;

/** Distinct regex subscriptions in one consumer group. */
export const GROUP_REGEXES_MAX = 100;

export const REGEX_LENGTH_MAX = 1_000;

/** Matching costs name length times program size, and counted repetitions multiply the latter. */
export const REGEX_INSTRUCTIONS_MAX = 2_000;

/** The matching cost that a group may spend in one step. */
export const REGEX_STEP_COST = 500_000;

/** Protocols one member may offer; Kafka's clients offer one to three. */
export const MEMBER_PROTOCOLS_MAX = 64;

/** UTF-8 bytes of a client-given id or name; records count them in 16 bits. */
export const TEXT_BYTES_MAX = 32_000;

/** The longest string of the Kafka protocol. Unlike a client id, a group id gets no suffix. */
export const GROUP_ID_BYTES_MAX = 32_767;

/** The id of a share group is also the name of its subscriptions. */
export const SHARE_ID_LENGTH_MAX = 255;

/** Groups checked for expired offsets per tick. */
export const EXPIRY_STEP_GROUPS = 500;

/** Offsets checked against the cluster's topics in one step. */
export const SWEEP_STEP_OFFSETS = 2_000;

/** Interval between offset expiry passes (Kafka's offsets.retention.check.interval.ms). */
export const EXPIRY_INTERVAL_MS = 10 * 60_000;

/** A first JoinGroup may wait this long (Kafka's value); its sender cannot heartbeat yet. */
export const NEW_MEMBER_JOIN_TIMEOUT_MS = 5 * 60_000;

/**
 * How long a rebalance waits for a client to rejoin with its new member id: many round trips. A
 * later join triggers another rebalance.
 */
export const PENDING_MEMBER_WAIT_MS = 1_000;

export type GroupTuning = RuntimeTuning & {
  /** Groups rebuilt from their records in one load step. */
  readonly loadStepGroups: number;
};

export const DEFAULT_GROUP_TUNING: GroupTuning = { ...DEFAULT_RUNTIME_TUNING, loadStepGroups: 200 };
