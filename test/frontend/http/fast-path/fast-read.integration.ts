/** The tests of fast-read.test.ts on real processes. */
import { runOnProcesses } from '../../../support/either-cluster.js';

await runOnProcesses(() => import('./fast-read.test.js'));
