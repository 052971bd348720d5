/** The bounds of a connection. Those that clients can see are RabbitMQ's defaults. */

const MiB = 1024 * 1024;

export const CHANNELS_MAX = 2047;
export const FRAME_BYTES_MIN = 4096;
export const FRAME_BYTES_MAX = 131_072;
/** Before tuning. It leaves room for a large token. */
export const HANDSHAKE_FRAME_BYTES_MAX = 32_768;
export const HEARTBEAT_SECONDS = 60;
export const BODY_BYTES_MAX = 16 * MiB;
/** For the opening handshake, and for the client's part of the closing one. */
export const HANDSHAKE_MS_MAX = 10_000;

/** Commands that wait or are being stored. At this size the connection reads no more. */
export const BACKLOG_BYTES_MAX = 8 * MiB;
/** The least that a command counts, which bounds their number. */
export const COMMAND_BYTES_MIN = 1024;
/** Incomplete messages. Only more input can complete them, so exceeding these is an error. */
export const PARTIAL_BYTES_MAX = 128 * MiB;
export const SHARD_PARTIAL_BYTES_MAX = 512 * MiB;
