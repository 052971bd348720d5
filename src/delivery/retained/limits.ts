/** Bounds of retained messages. */

const MiB = 1024 * 1024;

export const RETAINED_BYTES_MAX = 4 * MiB;
export const RETAINED_BATCH_BYTES_MAX = 2 * RETAINED_BYTES_MAX;

export const DEFAULT_RETAINED_LIMITS = {
  /** For the cluster. All messages are in the coordinator's memory. */
  countMax: 250_000,
  bytesMax: 256 * MiB,
  /** A page ends with the message that reaches this size. */
  pageBytes: MiB / 4,
  /** What one request may return and examine. Its further lookups get empty pages. */
  responseBytes: 4 * MiB,
  scannedNamesMax: 50_000,
};

export type RetainedLimits = Readonly<typeof DEFAULT_RETAINED_LIMITS>;
