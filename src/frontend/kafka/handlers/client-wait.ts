/** How long a client's request may wait here. */
import { CLIENT_WAIT_MS_MAX } from '../../../base/limits.js';

/** What the client asked for, in ms, within bounds. */
export function clientWaitMs(askedMs: number): number {
  return Math.min(Math.max(askedMs, 0), CLIENT_WAIT_MS_MAX);
}
