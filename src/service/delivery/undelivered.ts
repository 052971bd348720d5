/** How a leased message is settled when it cannot be handed to its consumer. */
import type { Disposition } from '../../delivery/dispatcher-calls.js';
import { INTERNAL_ERROR_TEXT } from '../../observability/error-boundary.js';
import { UNREADABLE_DELAY_MS } from './limits.js';

const DELAY_MS_MAX = 3_600_000;

/** Retention or compaction has removed the record. */
export const DELETED: Disposition = { kind: 'drop' };

/** The consumer no longer wants it. */
export const RETURNED: Disposition = { kind: 'return' };

export function unreadable(error: Error): Disposition {
  return { kind: 'release', delayMs: UNREADABLE_DELAY_MS, detail: error.message };
}

/**
 * The front end has thrown. With an attempt, this message is the cause, and waits ever longer, so
 * that without a delivery limit it disconnects a consumer only rarely.
 */
export function undeliverable(attempt: number | null): Disposition {
  const delayMs = attempt === null ? 0 : Math.min(UNREADABLE_DELAY_MS * 4 ** attempt, DELAY_MS_MAX);
  return { kind: 'release', delayMs, detail: INTERNAL_ERROR_TEXT };
}
