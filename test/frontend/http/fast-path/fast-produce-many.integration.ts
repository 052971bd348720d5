/** The tests of fast-produce-many.test.ts on real processes. */
import { runOnProcesses } from '../../../support/either-cluster.js';

await runOnProcesses(() => import('./fast-produce-many.test.js'));
