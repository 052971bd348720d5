/** A short chaos run with every workload. time limit: 400 s */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { EAGER_CLEANER } from '../support/eager-compaction.js';
import { kill, killAll } from './faults/crash.js';
import { pause } from './faults/pause.js';
import { wipe } from './faults/wipe.js';
import { runChaos, startChaosCluster } from './harness.js';
import { WORKLOAD_NAMES } from './workloads/workloads.js';

test('all workloads survive kills, a pause and a lost disk', async () => {
  const faults = [kill, pause, killAll, wipe];
  const result = await runChaos(await startChaosCluster(faults, [EAGER_CLEANER]), {
    seed: 1,
    rounds: 4,
    faults,
    topics: 1,
    partitions: 2,
    writers: 2,
    everyMs: 40,
    recordsPerBatch: 3,
    settleMs: 3_000,
    topicConfigs: [],
    workloads: WORKLOAD_NAMES,
    log: console.log,
  });
  assert.ok(result.ok, JSON.stringify(result));
  assert.equal(result.faults, { kill: 1, pause: 1, 'kill-all': 1, wipe: 1 });
});

test.run();
