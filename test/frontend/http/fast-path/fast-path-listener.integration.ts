/** The tests of fast-path-listener.test.ts on real processes. */
import { runOnProcesses } from '../../../support/either-cluster.js';

await runOnProcesses(() => import('./fast-path-listener.test.js'));
