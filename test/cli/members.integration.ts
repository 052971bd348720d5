/** Adding, draining and removing nodes, as described in docs/operations.md. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { TestCluster } from '../support/cluster.js';

const TOPIC = 'kept';
const VALUES = Array.from({ length: 30 }, (_, i) => `value-${i}`);

const cluster = await TestCluster.start();
await cluster.createTopic(TOPIC, 3);
await cluster.mustRun(['produce', TOPIC], { input: `${VALUES.join('\n')}\n` });

async function holders(): Promise<number[]> {
  const { partitions } = await cluster.topic(TOPIC);
  return [...new Set(partitions.flatMap(({ replicas }) => replicas))].sort();
}

async function mustRefuse(args: readonly string[], expected: RegExp): Promise<void> {
  const { status, stderr } = await cluster.run(args);
  assert.is(status, 1);
  assert.match(stderr, expected);
}

test('only the last node can be removed, and not while it is a voter', async () => {
  await mustRefuse(['node', 'remove', '3'], /voter in the metadata quorum\n.*node quorum 1,2/);
  await mustRefuse(['node', 'remove', '1'], /only the last of several nodes \(3\)/);
});

test('a node is added, receives replicas, and is drained and removed', async () => {
  await cluster.mustRun(['node', 'add']);
  await cluster.mustRun(['topic', 'move', TOPIC, '--to', '2,3,4']);
  assert.equal(await holders(), [2, 3, 4]);
  await mustRefuse(['node', 'remove', '4'], /holds replicas of kept\n.*node drain 4/);
  await cluster.mustRun(['node', 'drain', '4']);
  assert.equal(await holders(), [1, 2, 3]);
  await cluster.mustRun(['node', 'remove', '4']);
  const { nodes } = await cluster.status();
  assert.equal(
    nodes.map(({ id }) => id),
    [1, 2, 3],
  );
});

test('a removed node can be added again', async () => {
  await cluster.mustRun(['node', 'add']);
  await cluster.mustRun(['topic', 'move', TOPIC, '--partition', '0', '--to', '1,2,4']);
  assert.equal((await cluster.consumed(TOPIC)).sort(), [...VALUES].sort());
});

test('a cluster starts again without one of its initial voters', async () => {
  await cluster.down();
  const large = await TestCluster.start({ nodes: 4 });
  await large.createTopic(TOPIC, 1);
  await large.mustRun(['produce', TOPIC], { input: `${VALUES.join('\n')}\n` });
  await large.mustRun(['node', 'quorum', '1,2,3']);
  await large.mustRun(['node', 'drain', '4']);
  await large.mustRun(['node', 'remove', '4']);
  await large.down();
  await large.mustRun(['up', '--detach'], { timeoutMs: 60_000 });
  assert.equal((await large.consumed(TOPIC)).sort(), [...VALUES].sort());
  await large.down();
});

test.after(() => cluster.kill());
test.run();
