/** The bounds of an MQTT connection. Those of a session are in delivery/mqtt/limits.ts. */

const KiB = 1024;
const MiB = 1024 * KiB;

export const PACKET_BYTES_MAX = 16 * MiB;
/** Room for a will, a client id and a token. */
export const CONNECT_BYTES_MAX = 512 * KiB;
export const TOPIC_ALIASES_MAX = 64;
/** Announced as Receive Maximum. Some clients ignore it, and they meet back-pressure instead. */
export const RECEIVE_MAX = 1_024;

/** Publishes that are being stored. At this size the connection handles no more packets. */
export const PENDING_BYTES_MAX = 8 * MiB;
/** Charged per packet against that limit, which also bounds their number. */
export const PACKET_OVERHEAD_BYTES = KiB;
/** A waiting connection reads this far ahead, which shows whether its client is alive. */
export const READ_AHEAD_BYTES = 64 * KiB;
/** Unhandled input of a shard. Only more input completes a packet, so an excess is an error. */
export const SHARD_INPUT_BYTES_MAX = 256 * MiB;

/** Unacknowledged messages of one `$queue` or `$share` subscription. */
export const PREFETCH_MAX = 32;

/** Until the CONNECT packet has arrived. */
export const CONNECT_MS_MAX = 10_000;
/** Longer than storing a message or a session may take. */
export const CLOSING_MS_MAX = 60_000;
