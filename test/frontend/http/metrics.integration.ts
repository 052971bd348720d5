/** The tests of metrics.test.ts on real processes. */
import { runOnProcesses } from '../../support/either-cluster.js';

await runOnProcesses(() => import('./metrics.test.js'));
