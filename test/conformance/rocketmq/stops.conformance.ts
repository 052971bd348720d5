/**
 * RocketMQ's Java clients, with default settings, through a rolling restart. Stops.java sends,
 * consumes and checks. Each node may wait 35 s for the clients.
 * time limit: 600 s
 */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { TestCluster } from '../../support/cluster.js';
import { JavaProcess, javaTest } from '../jvm.js';
import { clientArguments, JAVA_CLIENTS, nameServersOf } from './clients.js';

const SOURCES = ['Stops.java', 'java/Wait.java'];
const RESTART_MS_MAX = 240_000;

for (const version of JAVA_CLIENTS) {
  javaTest(`client ${version}: a rolling restart fails no send and loses no message`, async () => {
    const cluster = await TestCluster.start();
    const nameServers = nameServersOf(cluster);
    const jvm = await clientArguments(version, SOURCES, nameServers[0] as string);
    const load = new JavaProcess([...jvm, 'Stops', nameServers.join(';')]);
    try {
      await load.call('progress');
      const { stderr } = await cluster.mustRun(['restart'], { timeoutMs: RESTART_MS_MAX });
      console.log(stderr, await load.call('progress'));
      assert.equal(JSON.parse(await load.call('finish')).violations, []);
    } finally {
      await load.stop();
      await cluster.down();
    }
  });
}

test.run();
