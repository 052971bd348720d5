/** The tests of rest-produce.test.ts on real processes. */
import { runOnProcesses } from '../../support/either-cluster.js';

await runOnProcesses(() => import('./rest-produce.test.js'));
