/** The tests of backlogs.test.ts on real processes. */
import { runOnProcesses } from '../../support/either-cluster.js';

await runOnProcesses(() => import('./backlogs.test.js'));
