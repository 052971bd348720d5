/** Bounds of MQTT sessions. */

const KiB = 1024;
const MiB = 1024 * KiB;

export const SESSION_PARTITIONS = 3;
export const SESSION_BATCH_BYTES_MAX = 32 * MiB;

export const CLIENT_ID_BYTES_MAX = 1 * KiB;
export const WILL_BYTES_MAX = 128 * KiB;
export const WINDOW_MAX = 1_024;
export const SUBSCRIPTIONS_MAX = 1_000;
export const SUBSCRIPTION_BYTES_MAX = 256 * KiB;
/** MQTT's largest interval, 136 years, which stands for no expiry. */
const INTERVAL_MS_MAX = 0xffff_ffff * 1_000;

/** Per coordinator. */
export const DEFAULT_SESSION_LIMITS = {
  /**
   * Of the state as JSON. Above it, new sessions, wills and subscriptions are refused. Messages in
   * flight may take it to twice as much.
   */
  bytesMax: 48 * MiB,
  /** Sessions that one tick disconnects or deletes. */
  stepSessions: 2_000,
};

export type SessionLimits = Readonly<typeof DEFAULT_SESSION_LIMITS>;

export function clampInterval(ms: number): number {
  return Math.min(Math.ceil(ms), INTERVAL_MS_MAX);
}
