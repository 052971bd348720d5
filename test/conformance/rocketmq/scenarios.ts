/** The Java scenarios as tests, on three lograft nodes, on RocketMQ, or on both. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { TestCluster } from '../../support/cluster.js';
import { javaTest, type Observations } from '../jvm.js';
import { nameServersOf, runScenarios, type Target } from './clients.js';
import { EXPECTED, ON_ROCKETMQ } from './expected.js';

export async function startLograft(): Promise<string[]> {
  const cluster = await TestCluster.start();
  test.after(() => cluster.down());
  return nameServersOf(cluster);
}

/** Adds a test for each scenario. All targets must have the same scenarios. */
export function testScenarios(version: string, targets: readonly Target[]): void {
  const onEachBroker = <T>(result: (broker: string) => T): Record<string, T> =>
    Object.fromEntries(targets.map(({ broker }) => [broker, result(broker)]));
  let run: Promise<Observations> | undefined;
  for (const scenario of new Set(targets.flatMap(({ scenarios }) => scenarios))) {
    javaTest(`client ${version}: ${scenario}`, async () => {
      run ??= runScenarios(version, targets);
      const observed = await run;
      const difference = (broker: string) => (broker === 'rocketmq' ? ON_ROCKETMQ[scenario] : null);
      assert.equal(
        onEachBroker((broker) => observed(broker, scenario)),
        onEachBroker((broker) => difference(broker) ?? EXPECTED[scenario]),
      );
    });
  }
}
