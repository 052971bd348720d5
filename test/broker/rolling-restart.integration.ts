/**
 * `lograft restart` takes every node away once while an application writes with default retries: no
 * send fails and nothing is lost. It refuses to take a second node away.
 */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { TestCluster } from '../support/cluster.js';
import { SteadyLoad } from '../support/steady-load.js';

const TOPIC = 'orders';
const PARTITIONS = 6;

const cluster = await TestCluster.start();
await cluster.createTopic(TOPIC, PARTITIONS);

test('all nodes are restarted, the controller last, and no send fails', async () => {
  const load = new SteadyLoad(cluster.bootstrap, TOPIC);
  await load.start(PARTITIONS);
  const { controllerId, nodes } = await cluster.status();
  const args = ['restart', '--format', 'json'];
  const { stdout } = await cluster.mustRun(args, { timeoutMs: 100_000 });
  await load.stop();
  const { restarted } = JSON.parse(stdout) as { restarted: { node: number; pid: number }[] };
  assert.is(restarted.length, 3);
  assert.is(restarted.at(-1)?.node, controllerId);
  for (const { node, pid } of restarted) {
    assert.is.not(pid, nodes.find(({ id }) => id === node)?.pid);
    assert.is(pid, cluster.pid(node));
  }
  assert.equal(load.failures, []);
  assert.ok(load.acked.length > 500, `${load.acked.length} records`);
  assert.equal(load.lostFrom(await cluster.consumed(TOPIC)), []);
});

test('while a node is away no other one is restarted', async () => {
  await cluster.mustRun(['stop', '3']);
  const refused = await cluster.run(['restart', '1']);
  assert.is(refused.status, 3);
  assert.match(refused.stderr, /cannot restart node 1 while node 3 is down/);
  assert.match(refused.stderr, /lograft start 3 --wait-in-sync/);
  const again = await cluster.run(['stop', '3']);
  assert.match(again.stderr, /node 3 is not running/);
  await cluster.startNode(3, '--wait-in-sync');
  await cluster.mustRun(['restart', '1']);
});

test.after(() => cluster.kill());

test.run();
