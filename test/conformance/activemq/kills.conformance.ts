/**
 * ActiveMQ's client with `failover:` through kill -9 of random nodes. Kills.java sends, consumes
 * and checks. time limit: 1200 s
 */
import { test } from 'uvu';
import { TestCluster } from '../../support/cluster.js';
import { javaTest, killUnderLoad } from '../jvm.js';
import { jmsArguments, urlsOf } from './clients.js';

const KILLS = Number(process.env['ACTIVEMQ_KILLS'] ?? 20);

javaTest(`${KILLS} kills lose no acknowledged message, and transactions stay atomic`, async () => {
  const jvm = await jmsArguments('6.3.3', ['Kills.java']);
  const cluster = await TestCluster.start();
  await killUnderLoad(cluster, [...jvm, 'Kills', ...urlsOf(cluster)], KILLS);
});

test.run();
