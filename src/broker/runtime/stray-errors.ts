/**
 * The last line of containment in a broker's own process: an exception or rejection that no
 * boundary has caught is reported, unless it came out of the engine. `lograft/testing` shares its
 * process with the user, and does not install this.
 */
import { isFatal } from '../../base/fail-stop.js';
import type { ReportError } from '../../observability/contained-errors.js';

/** Call once per thread, after its start. `stop` must end the thread. */
export function containStrayErrors(reportError: ReportError, stop: (error: Error) => void): void {
  process.on('uncaughtException', (error, origin) => {
    if (isFatal(error)) stop(error);
    else reportError('task', error, { origin });
  });
}
