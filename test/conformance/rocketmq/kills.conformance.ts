/**
 * RocketMQ's Java client through kill -9 of random nodes. Kills.java sends, consumes and checks.
 * time limit: 1200 s
 */
import { test } from 'uvu';
import { TestCluster } from '../../support/cluster.js';
import { javaTest, killUnderLoad } from '../jvm.js';
import { clientArguments, nameServersOf } from './clients.js';

const KILLS = Number(process.env['ROCKETMQ_KILLS'] ?? 20);
const SOURCES = ['Kills.java', 'java/Broker.java', 'java/Wait.java'];

javaTest(`${KILLS} kills lose nothing, keep order and locks, and show no rollback`, async () => {
  const cluster = await TestCluster.start();
  const nameServers = nameServersOf(cluster);
  const jvm = await clientArguments('5.5.0', SOURCES, nameServers[0] as string);
  await killUnderLoad(cluster, [...jvm, 'Kills', nameServers.join(';')], KILLS);
});

test.run();
