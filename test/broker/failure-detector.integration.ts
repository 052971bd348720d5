/**
 * The failure detector on real processes: a busy disk causes no election, a hung one does, and the
 * election timeout applies to a paused node.
 * time limit: 180 s
 */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { DiskShim } from '../chaos/faults/disk-shim.js';
import { prepareShim, shimOf } from '../chaos/faults/node-disks.js';
import { TestCluster } from '../support/cluster.js';
import { ClusterLaunch } from '../support/cluster-launch.js';
import { testWith } from '../support/requires.js';
import { sleep, waitFor } from '../support/wait-for.js';
import { Recorder } from './recorder.js';

const TOPICS = ['synced', 'cached'];
const STALL_MS = 2_000;
const UNTIL_HEALED_MS = 120_000;
const NO_REBALANCE = 'auto.leader.rebalance.enable=false';

async function leaderEpochs(cluster: TestCluster) {
  const { controllerId, topics } = await cluster.status();
  return { controllerId, epochs: topics.map((t) => t.partitions.map((p) => p.leaderEpoch)) };
}

testWith(DiskShim.missing())('a busy disk keeps its leaderships, a hung one does not', async () => {
  const launch = await ClusterLaunch.make();
  prepareShim(launch);
  const settings = [NO_REBALANCE, 'raft.stall.timeout.ms=5000'];
  const cluster = await TestCluster.start({ launch, settings });
  for (const topic of TOPICS) await cluster.createTopic(topic, 3, [`durability=${topic}`]);
  const recorder = new Recorder(cluster, TOPICS);
  const partitions = TOPICS.flatMap((topic) => [0, 1, 2].map((p) => [topic, p] as const));
  await Promise.all(partitions.map(([topic, p]) => recorder.writeMany(topic, p, 2)));
  const shim = shimOf(cluster);
  const before = await leaderEpochs(cluster);
  const writeOnce = () =>
    Promise.all(partitions.map(([topic, p]) => recorder.attempt(topic, p, { timeoutMs: 30_000 })));

  const others = cluster.nodeIds.filter((id) => id !== before.controllerId);
  for (const stalled of [[before.controllerId], others]) {
    const orders = { writeDelayMs: UNTIL_HEALED_MS, syncDelayMs: UNTIL_HEALED_MS };
    for (const id of stalled) shim.order(id, orders);
    // A metadata write blocks the main threads too.
    const altered = cluster.mustRun([
      'topic',
      'alter',
      'synced',
      '-c',
      `retention.ms=${1e9 + stalled.length}`,
    ]);
    const first = writeOnce();
    await waitFor('the stall', () => stalled.every((id) => shim.counters(id).delays > 0));
    await sleep(STALL_MS);
    const queued = writeOnce();
    for (const id of stalled) shim.heal(id);
    const attempts = [...(await first), ...(await queued)];
    assert.equal(
      attempts.filter(({ error }) => error !== 'none'),
      [],
    );
    await altered;
    assert.equal(await leaderEpochs(cluster), before);
  }

  // Syncs run on another thread, so this node's event loops keep sending heartbeats.
  const hung = await cluster.leaderOf('synced', 0);
  shim.order(hung, { syncDelayMs: UNTIL_HEALED_MS });
  await recorder.writeMany('synced', 0, 1);
  await waitFor(
    'the hung node to lead nothing',
    async () => {
      const { topics } = await cluster.status();
      return topics.every((t) => t.partitions.every(({ leader }) => leader > 0 && leader !== hung));
    },
    { timeoutMs: 30_000 },
  );
  shim.heal(hung);
  await recorder.judge();
});

test('a paused leader stays until raft.election.timeout.ms has passed', async () => {
  const settings = [NO_REBALANCE, 'raft.election.timeout.ms=20000'];
  const cluster = await TestCluster.start({ settings });
  await cluster.createTopic('synced', 3);
  const before = await leaderEpochs(cluster);
  cluster.signal(before.controllerId, 'SIGSTOP');
  await sleep(2_500);
  cluster.signal(before.controllerId, 'SIGCONT');
  assert.equal(await leaderEpochs(cluster), before);
  await cluster.down();
});

test.run();
