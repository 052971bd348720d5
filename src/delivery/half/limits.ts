/** Bounds and defaults of half messages. */
import { COMMIT_BYTES_MAX } from '../atomic/limits.js';
import type { CheckPolicy } from './half-calls.js';

const MiB = 1024 * 1024;
const HOUR_MS = 3_600_000;

export const HALF_NAME_BYTES_MAX = 255;
export const HALF_BODY_BYTES_MAX = 8 * MiB;
/** Leaves space for the change that accompanies the largest body, which is an atomic send's. */
export const HALF_BATCH_BYTES_MAX = 2 * COMMIT_BYTES_MAX;
export const HALF_DURATION_MS_MAX = 7 * 24 * HOUR_MS;
export const CHECKS_MAX = 1_000;
export const POLL_MESSAGES_MAX = 256;
/** Bodies read in one step. The first is read whatever its size. */
export const STEP_BYTES_MAX = 1 * MiB;

export const DEFAULT_CHECK_POLICY: CheckPolicy = {
  checkAfterMs: 6_000,
  checkIntervalMs: 30_000,
  checksMax: 15,
  timeoutMs: 12 * HOUR_MS,
};

/** Per coordinator. A message is open until it is rolled back or published. */
export const DEFAULT_HALF_LIMITS = {
  openMax: 40_000,
  openBytesMax: 256 * MiB,
  groupOpenMax: 10_000,
  groupOpenBytesMax: 64 * MiB,
  /** The newest closed messages, whose outcome a repeated request still gets. */
  closedMax: 30_000,
  pollsMax: 4_096,
};

export type HalfLimits = Readonly<typeof DEFAULT_HALF_LIMITS>;
