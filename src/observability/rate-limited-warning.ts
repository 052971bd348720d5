/** A warning that clients can trigger. The next line that is logged counts the suppressed ones. */
import type { Clock } from '../base/clock.js';
import type { Logger } from './logger.js';

export type Warn = (fields: object) => void;

const WINDOW_MS = 10_000;
const LINES_PER_WINDOW = 10;

export function rateLimitedWarning(
  logger: Pick<Logger, 'warn'>,
  clock: Clock,
  message: string,
): Warn {
  let windowStartMs = -Infinity;
  let lines = 0;
  let suppressed = 0;
  return (fields) => {
    const nowMs = clock.monotonicMs();
    if (nowMs - windowStartMs >= WINDOW_MS) {
      windowStartMs = nowMs;
      lines = 0;
    }
    if (++lines > LINES_PER_WINDOW) {
      suppressed++;
      return;
    }
    logger.warn(suppressed === 0 ? fields : { ...fields, suppressed }, message);
    suppressed = 0;
  };
}
