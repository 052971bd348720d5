/**
 * Retries a call to a partition's leader during an election, until a deadline. Only calls that
 * certainly had no effect are retried; LEADER_LOST is indefinite and is returned to the caller.
 */
import type { MonotonicMs } from '../base/units.js';
import type { PartitionError } from '../partition/access.js';
import type { TimerClock } from '../base/clock.js';

/** Errors after which the call had no effect, and which a new leader resolves. */
const RETRIABLE: ReadonlySet<PartitionError> = new Set([
  'NOT_LEADER',
  'FENCED_LEADER_EPOCH',
  'UNKNOWN_LEADER_EPOCH',
  'OFFSET_NOT_AVAILABLE',
]);
const RETRY_MS = 25;

export type Outcome = { readonly error: PartitionError | null };

/** `attempt` calls its argument once. Resolves with the last outcome, which may be an error. */
export async function retryOnLeaderChange<T extends Outcome>(
  { clock }: { readonly clock: TimerClock },
  deadlineMs: MonotonicMs,
  attempt: (done: (outcome: T) => void) => void,
): Promise<T> {
  for (;;) {
    const outcome = await new Promise<T>(attempt);
    const isFinal = outcome.error === null || !RETRIABLE.has(outcome.error);
    if (isFinal || clock.monotonicMs() + RETRY_MS >= deadlineMs) return outcome;
    await new Promise<void>((resolve) => clock.after(RETRY_MS, resolve));
  }
}
