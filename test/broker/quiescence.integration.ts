/**
 * Two hundred partitions in which nothing happens, on three real nodes: their groups are quiet, and
 * whatever becomes of a node, each has a leader again in a moment, and only those that need one
 * elect it.
 */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { type PartitionStatus, TestCluster } from '../support/cluster.js';
import { sleep, waitFor } from '../support/wait-for.js';
import { askNode } from './node-inspection.js';
import { Recorder } from './recorder.js';

const TOPIC = 'quiet';
const PARTITIONS = 100;
const PAUSE_MS = 1_200;
/** Mostly far less than a second; the machine may be busy. */
const SOON_MS = 8_000;

const cluster = await TestCluster.start({ settings: ['replica.lag.time.max.ms=1000'] });
await cluster.createTopic(TOPIC, PARTITIONS);
const recorder = new Recorder(cluster, [TOPIC]);
const all = Array.from({ length: PARTITIONS }, (_, partition) => partition);

async function quietReplicas(nodeIds: readonly number[]): Promise<number> {
  const facts = await Promise.all(nodeIds.map((nodeId) => askNode(cluster, nodeId)));
  const counters = facts.flatMap((node) => node.counters);
  return counters.reduce((sum, shard) => sum + (shard['quietReplicas'] ?? 0), 0);
}

function waitQuiet(nodeIds = cluster.nodeIds): Promise<true> {
  const wanted = nodeIds.length * PARTITIONS;
  const isQuiet = async () => (await quietReplicas(nodeIds)) === wanted;
  return waitFor('all groups are quiet', isQuiet, { timeoutMs: 30_000, everyMs: 200 });
}

/** Returns how long it took. */
async function writeEverywhere(partitions = all): Promise<number> {
  const startMs = performance.now();
  await Promise.all(partitions.map((partition) => recorder.write(TOPIC, partition)));
  return performance.now() - startMs;
}

async function partitionsNow(): Promise<readonly PartitionStatus[]> {
  return (await cluster.topic(TOPIC)).partitions;
}

/** A node that died or slept concerns only those that it led. */
function mustHaveKept(before: readonly PartitionStatus[], after: readonly PartitionStatus[]): void {
  const epochs = new Map(after.map((one) => [one.partition, one.leaderEpoch]));
  const moved = before.filter((one) => epochs.get(one.partition) !== one.leaderEpoch);
  assert.equal(moved, []);
}

/** Facts of the leader of the most, so that others have some to keep. */
async function busiest(): Promise<{ node: number; led: number[]; others: PartitionStatus[] }> {
  const partitions = await partitionsNow();
  const ledBy = (id: number) => partitions.filter(({ leader }) => leader === id);
  const [node] = [...cluster.nodeIds].sort((a, b) => ledBy(b).length - ledBy(a).length);
  assert.ok(node !== undefined);
  const led = ledBy(node).map(({ partition }) => partition);
  // Others go home to their first replica when they like.
  const others = partitions.filter((p) => p.leader !== node && p.leader === p.replicas[0]);
  return { node, led, others };
}

test('a group without news is quiet, takes a batch at once, and is quiet again', async () => {
  await waitQuiet();
  await writeEverywhere();
  await waitQuiet();
  // Who was behind for a moment on a slow machine is told a moment later that he is not.
  const areAll = async () => (await partitionsNow()).every((one) => one.inSync.length === 3);
  await waitFor('every replica is in sync', areAll);
});

test('kill -9 of a leader and a restart at once: each partition has a leader again', async () => {
  await waitQuiet();
  const { node, led, others } = await busiest();
  assert.ok(led.length > 0 && others.length > 0);
  const { pid } = cluster.process(node);
  assert.ok(cluster.signal(node, 'SIGKILL'));
  const started = cluster.startNode(node);
  const tookMs = await writeEverywhere();
  await started;
  assert.is.not(cluster.process(node).pid, pid, 'it was killed');
  assert.ok(tookMs < SOON_MS, `${tookMs} ms`);
  process.stdout.write(`killed: ${led.length} leaders again after ${Math.round(tookMs)} ms\n`);
  mustHaveKept(others, await partitionsNow());
  await waitQuiet();
});

test('a node that hangs: the others lead what it led, and it follows when it goes on', async () => {
  await waitQuiet();
  const { node, led, others } = await busiest();
  assert.ok(cluster.signal(node, 'SIGSTOP'));
  try {
    const startMs = performance.now();
    await waitFor('other leaders', async () => {
      await recorder.client.tryRefresh();
      return led.every((partition) => recorder.client.leaderOf(TOPIC, partition)?.nodeId !== node);
    });
    const tookMs = performance.now() - startMs;
    await writeEverywhere(led);
    process.stdout.write(`stopped: ${led.length} other leaders after ${Math.round(tookMs)} ms\n`);
    assert.ok(tookMs < SOON_MS, `${tookMs} ms`);
    await sleep(Math.max(0, PAUSE_MS - tookMs));
  } finally {
    cluster.signal(node, 'SIGCONT');
  }
  await waitQuiet();
  mustHaveKept(others, await partitionsNow());
});

test('a node that is gone for long keeps nobody awake, and everything wakes for it', async () => {
  await waitQuiet();
  const { node } = await busiest();
  cluster.signal(node, 'SIGKILL');
  const rest = cluster.nodeIds.filter((id) => id !== node);
  await waitFor(
    'the others are quiet',
    async () => (await quietReplicas(rest)) === 2 * PARTITIONS,
    {
      timeoutMs: 30_000,
      everyMs: 200,
    },
  );
  await writeEverywhere();
  await cluster.startNode(node);
  await waitQuiet();
});

test('the cluster ends', async () => {
  await recorder.client.close();
  await cluster.down();
});

test.run();
