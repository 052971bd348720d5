/** The tests of records.test.ts on real processes. */
import { runOnProcesses } from '../../support/either-cluster.js';

await runOnProcesses(() => import('./records.test.js'));
