/** How a leased message is settled when it cannot be handed to its consumer. */
import type { Disposition } from '../../delivery/dispatcher-calls.js';
import { UNREADABLE_DELAY_MS } from './limits.js';

/** Retention or compaction has removed the record. */
export const DELETED: Disposition = { kind: 'drop' };

/** The consumer no longer wants it. */
export const RETURNED: Disposition = { kind: 'return' };

export function unreadable(error: Error): Disposition {
  return { kind: 'release', delayMs: UNREADABLE_DELAY_MS, detail: error.message };
}
