/**
 * RocketMQ's Java client through kill -9 of random nodes. Kills.java sends, consumes and checks.
 * time limit: 1200 s
 */
import { randomInt } from 'node:crypto';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { TestCluster } from '../../support/cluster.js';
import { sleep } from '../../support/wait-for.js';
import { clientArguments, java, javaTest, nameServersOf } from './clients.js';

const KILLS = Number(process.env['ROCKETMQ_KILLS'] ?? 20);
const SOURCES = ['Kills.java', 'java/Broker.java', 'java/Wait.java'];

type Report = { readonly counts: Record<string, number>; readonly violations: readonly string[] };

javaTest(`${KILLS} kills lose nothing, keep order and locks, and show no rollback`, async () => {
  const cluster = await TestCluster.start();
  const nameServers = nameServersOf(cluster);
  const jvm = await clientArguments('5.5.0', SOURCES, nameServers[0] as string);
  const load = new java.JavaProcess([...jvm, 'Kills', nameServers.join(';')]);
  try {
    await load.call('progress');
    for (let kill = 1; kill <= KILLS; kill++) {
      // Otherwise every kill would come right after a delivery.
      await sleep(randomInt(500));
      const nodeId = 1 + randomInt(cluster.nodeIds.length);
      await cluster.kill([nodeId]);
      // Every other time, the clients must fail over before the node returns.
      if (kill % 2 === 0) await load.call('progress');
      await cluster.startNode(nodeId);
      console.log(`kill ${kill} of node ${nodeId}: ${await load.call('progress')}`);
    }
    const { counts, violations } = JSON.parse(await load.call('finish')) as Report;
    console.log(JSON.stringify(counts));
    assert.equal(violations, []);
    for (const [name, count] of Object.entries(counts)) assert.ok(count > 0, name);
  } finally {
    await load.stop();
    await cluster.down();
  }
});

test.run();
