/** The tests of cluster.test.ts on real processes. */
import { runOnProcesses } from '../../support/either-cluster.js';

await runOnProcesses(() => import('./cluster.test.js'));
