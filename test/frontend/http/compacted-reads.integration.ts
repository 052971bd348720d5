/** The tests of compacted-reads.test.ts on real processes. */
import { runOnProcesses } from '../../support/either-cluster.js';

await runOnProcesses(() => import('./compacted-reads.test.js'));
