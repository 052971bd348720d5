/** The tests of isolation.test.ts on real processes. */
import { runOnProcesses } from '../../support/either-cluster.js';

await runOnProcesses(() => import('./isolation.test.js'));
