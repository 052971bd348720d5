/** The tests of authorization.test.ts on real processes. */
import { runOnProcesses } from '../../../support/either-cluster.js';

await runOnProcesses(() => import('./authorization.test.js'));
