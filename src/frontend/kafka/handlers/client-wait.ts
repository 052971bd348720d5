/** Bounds the timeouts that clients request. */
import { CLIENT_WAIT_MS_MAX } from '../../../base/limits.js';

export function clientWaitMs(requestedMs: number): number {
  return Math.min(Math.max(requestedMs, 0), CLIENT_WAIT_MS_MAX);
}
