/** A supervisor that checks every replay it can, and hides no exception from the test. */
import { CoordinatorSupervisor } from '#src/coordinator/supervisor.js';

export function strictSupervisor(): CoordinatorSupervisor {
  return new CoordinatorSupervisor({
    verifyIntervalMs: 1,
    reportError: (_domain, error) => {
      throw error;
    },
    onRepair: ({ detail }) => {
      throw new Error(detail);
    },
    onFaults: () => {},
  });
}
