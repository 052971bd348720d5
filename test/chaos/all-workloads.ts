/** A chaos run with every workload and light plain writers, for the test tiers. */
import * as assert from 'uvu/assert';
import { missingTools } from '../conformance/jvm.js';
import { EAGER_CLEANER } from '../support/eager-compaction.js';
import { testWith } from '../support/requires.js';
import { choose, kindsNamed } from './faults/registry.js';
import { runChaos, startChaosCluster } from './harness.js';
import { WORKLOAD_NAMES } from './workloads/workloads.js';

/** Declares a test, which is skipped if this machine cannot inject the faults. */
export function testAllWorkloads(names: readonly string[], rounds: number): void {
  const { kinds, missing } = choose(kindsNamed(names), false);
  const chaosTest = testWith(missing[0] ?? missingTools, 'tool');
  chaosTest(`all workloads survive ${rounds} rounds of ${names.join(', ')}`, async () => {
    const result = await runChaos(await startChaosCluster(kinds, [EAGER_CLEANER]), {
      seed: 1,
      rounds,
      faults: kinds,
      topics: 1,
      partitions: 3,
      writers: 2,
      everyMs: 50,
      recordsPerBatch: 3,
      settleMs: 2_000,
      topicConfigs: [],
      workloads: WORKLOAD_NAMES,
      log: console.log,
    });
    assert.ok(result.ok, JSON.stringify(result));
    for (const name of names) assert.ok(result.proofs[name], `${name} did not happen`);
  });
}
