/** The tests of queues.test.ts on real processes. */
import { runOnProcesses } from '../../../support/either-cluster.js';

await runOnProcesses(() => import('./queues.test.js'));
