/** The bounds of `service.destinations`. */

const MiB = 1024 * 1024;

export const BODY_BYTES_MAX = 16 * MiB;
/** With the headers of a dead letter, this still fits in a queue's max.message.bytes. */
export const RECORD_BYTES_MAX = BODY_BYTES_MAX + MiB / 2;
/** What a front end must accept from the wire. */
export const FRAME_BYTES_MAX = 17 * MiB;
export const PROPERTIES_MAX = 10_000;

/** A temporary destination's name must fit in a queue name with its prefix. */
export const NAME_BYTES_MAX = 255;
export const TEMPORARY_NAME_BYTES_MAX = 230;
export const COMPOSITE_PARTS_MAX = 100;

/** The copies of one send: its repeats for each part of a composite. */
export const REPEATS_MAX = 1_000;
export const COPIES_MAX = 10_000;
export const COPIES_BYTES_MAX = 64 * MiB;

/** Per connection. Above this many unconfirmed bytes, the front end stops reading. */
export const UNCONFIRMED_BYTES_MAX = 16 * MiB;
/** Charged per record against the limits in bytes, which also bounds their number. */
export const RECORD_OVERHEAD_BYTES = 512;

/** Per connection. */
export const CONSUMERS_MAX = 10_000;
export const TEMPORARIES_MAX = 4_096;
export const TRANSACTIONS_MAX = 1_024;
export const UNCOMMITTED_BYTES_MAX = 128 * MiB;
