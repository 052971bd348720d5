/**
 * A rolling upgrade from 0.2.0 with every kind of replicated state in use. Each step of a workload
 * completes what its previous step left open, so state passes between the versions in both
 * directions, and across every restart. time limit: 900 s
 */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { lograft, TestCluster } from '../../support/cluster.js';
import { missingRelease, RELEASES } from '../../support/release-build.js';
import { testWith } from '../../support/requires.js';
import { SteadyLoad } from '../../support/steady-load.js';
import { transferAllLeaders } from '../../support/transfer-leader.js';
import {
  awaitLevelRaised,
  checkLevelHeld,
  checkRollbackRefused,
  commandOf,
  mustReplace,
} from './rolling.js';
import { atomicCommits, exchanges, rocketMqGroups } from './workloads/broker-protocols.js';
import { compaction, transactions, usersAndAcls } from './workloads/kafka.js';
import { qos2Sessions, retainedMessages, wills } from './workloads/mqtt.js';
import { halfMessages, leases, scheduledMessages, steadyQueue } from './workloads/queues.js';
import { Workloads } from './workloads/workload.js';

const RELEASE = RELEASES['0.2.0'];
const TOPIC = 'orders';
const PARTITIONS = 1;
const old = commandOf(RELEASE);

const settings = [
  'num.shards=2',
  'offsets.topic.num.partitions=2',
  'transaction.state.log.num.partitions=2',
  'log.cleaner.backoff.ms=200',
  'auto.leader.rebalance.enable=false',
];
const config = {
  listeners: [
    ...['kafka', 'http', 'amqp', 'mqtt', 'stomp', 'rocketmq'].map((name) => ({ name })),
    { name: 'login', protocol: 'http', sasl: ['PLAIN'] },
  ],
  authorization: { enabled: true, superUsers: ['User:ANONYMOUS'] },
};

const workloads = new Workloads({
  ...{ leases, steadyQueue, halfMessages, scheduledMessages },
  ...{ transactions, compaction, usersAndAcls },
  ...{ qos2Sessions, retainedMessages, wills },
  ...{ exchanges, atomicCommits, rocketMqGroups },
});
let load: SteadyLoad | undefined;
test.after(async () => {
  await load?.stop();
  await workloads.close();
});

testWith(missingRelease(RELEASE), 'tool')('no state is lost or repeated', async () => {
  let build = old;
  const command: typeof old = (...args) => build(...args);
  const cluster = await TestCluster.start({ command, settings, config });
  await cluster.createTopic(TOPIC, PARTITIONS);
  load = new SteadyLoad(cluster.bootstrap, TOPIC);
  await load.start(PARTITIONS);
  await workloads.start(cluster);
  /** `leader` leads every partition, so it also runs every coordinator and dispatcher. */
  const use = async (stage: string, { leader, via }: { leader?: number; via: number[] }) => {
    if (leader !== undefined) await transferAllLeaders(cluster, leader);
    for (const nodeId of via) await workloads.step(stage, nodeId);
  };
  await use('before the upgrade', { via: [1, 2, 3] });

  await mustReplace(cluster, 2, lograft);
  await use('an old leader, and one new node', { leader: 3, via: [2, 1] });
  await use('a new leader, and two old nodes', { leader: 2, via: [1, 2] });
  await checkLevelHeld(cluster, RELEASE, [1, 3]);

  await mustReplace(cluster, 2, old);
  await use('the leader is rolled back', { leader: 2, via: [2, 3] });

  await mustReplace(cluster, 2, lograft);
  await mustReplace(cluster, 1, lograft);
  await use('a new leader, and one old node', { leader: 1, via: [3, 2] });
  await use('the last old node leads', { leader: 3, via: [1, 3] });
  await checkLevelHeld(cluster, RELEASE, [3]);

  await mustReplace(cluster, 3, lograft);
  await awaitLevelRaised(cluster);
  await use('after the upgrade', { via: [1, 2, 3] });
  await load.stop();
  assert.equal(load.failures, []);

  await cluster.kill();
  build = lograft;
  await cluster.up();
  await use('after a full restart', { via: [2, 1] });
  await workloads.finish();
  const consumed = await cluster.consumed(TOPIC);
  assert.ok(load.acked.length > 100, `${load.acked.length} records`);
  assert.equal(load.lostFrom(consumed), []);

  await checkRollbackRefused(cluster, 3, old);
  await cluster.kill();
});

test.run();
