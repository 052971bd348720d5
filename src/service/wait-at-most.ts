/** Bounds the wait for work that continues in the background through an outage. */
import type { TimerClock } from '../base/clock.js';
import { OUTAGE_MS_MAX } from './delivery/limits.js';

/** False if the work has not finished in time. */
export function waitAtMost(
  clock: TimerClock,
  work: Promise<unknown>,
  ms = OUTAGE_MS_MAX,
): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const cancel = clock.after(ms, () => resolve(false));
    work.finally(cancel).then(() => resolve(true), reject);
  });
}
