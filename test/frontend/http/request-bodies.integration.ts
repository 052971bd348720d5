/** The tests of request-bodies.test.ts on real processes. */
import { runOnProcesses } from '../../support/either-cluster.js';

await runOnProcesses(() => import('./request-bodies.test.js'));
