/** An error boundary for a unit test's fake service. It contains nothing. */
import { systemClock, type TimerClock } from '#src/base/clock.js';
import { ErrorBoundary } from '#src/observability/error-boundary.js';

export function failingBoundary(clock: TimerClock = systemClock): ErrorBoundary {
  const reportError = (_domain: string, error: unknown): void => {
    throw error;
  };
  return new ErrorBoundary({ clock, reportError });
}
