/**
 * Replicas that change while the cluster serves: moved by a real client's request and by the
 * command line, and sent anew to a node that lost its disk.
 */
import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { Kafka, logLevel } from 'kafkajs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { TestCluster } from '../support/cluster.js';
import { waitFor } from '../support/wait-for.js';
import { killNode } from './admin.js';
import { Recorder } from './recorder.js';

const TOPIC = 'moved';
const PARTITIONS = [0, 1, 2];

const cluster = await TestCluster.start({ nodes: 4 });
await cluster.createTopic(TOPIC, PARTITIONS.length);
const recorder = new Recorder(cluster, [TOPIC]);
const kafka = new Kafka({ brokers: [...cluster.bootstrap], logLevel: logLevel.NOTHING });
const admin = kafka.admin();

async function replicas(): Promise<number[][]> {
  const { topics } = await cluster.status();
  const found = topics.find(({ name }) => name === TOPIC);
  return (found?.partitions ?? []).map((p) => [...p.replicas].sort());
}

/** Writes everywhere for as long as something else takes. */
async function writingDuring<T>(work: Promise<T>): Promise<T> {
  let isOver = false;
  const writing = Promise.all(
    PARTITIONS.map(async (p) => {
      while (!isOver) await recorder.writeMany(TOPIC, p, 1);
    }),
  );
  try {
    return await work;
  } finally {
    isOver = true;
    await writing;
  }
}

test('a client moves all replicas, and writing goes on', async () => {
  await admin.connect();
  const partitionAssignment = PARTITIONS.map((partition) => ({ partition, replicas: [4, 2, 3] }));
  await writingDuring(
    (async () => {
      await admin.alterPartitionReassignments({
        topics: [{ topic: TOPIC, partitionAssignment }],
      });
      await waitFor('the moves to end', async () => {
        const { topics } = await admin.listPartitionReassignments({});
        return topics.length === 0;
      });
    })(),
  );
  await admin.disconnect();
  assert.equal(await replicas(), [
    [2, 3, 4],
    [2, 3, 4],
    [2, 3, 4],
  ]);
  const isHere = (name: string): boolean => name.startsWith(TOPIC);
  await waitFor('node 1 to remove its replicas', () => {
    return !readdirSync(join(cluster.dataDir, 'node-1')).some(isHere);
  });
});

test('the command line moves them on, to fewer nodes and to more', async () => {
  for (const to of [
    [1, 2],
    [1, 2, 3, 4],
  ]) {
    await writingDuring(cluster.mustRun(['topic', 'move', TOPIC, '--to', to.join(',')]));
    assert.equal(await replicas(), [to, to, to]);
  }
});

test('what cannot be is refused with the way out', async () => {
  const cases = [
    [['--to', '1,9'], /broker 9, but no such broker/],
    [['--to', '1,1'], /broker 1 more than once/],
    [['--to', 'here'], /expected node ids/],
    [['--cancel'], /not being changed/],
    [[], /--to 1,2,3, or --cancel/],
  ] as const;
  for (const [args, expected] of cases) {
    const { status, stderr } = await cluster.run(['topic', 'move', TOPIC, ...args]);
    assert.is.not(status, 0);
    assert.match(stderr, expected);
  }
});

test('a node that lost its disk is let in again and counts', async () => {
  await killNode(cluster, 3);
  rmSync(join(cluster.dataDir, 'node-3'), { recursive: true });
  await cluster.startNode(3);
  await writingDuring(cluster.mustRun(['node', 'replace', '3']));
  const { nodes } = await cluster.status();
  assert.is(nodes.find(({ id }) => id === 3)?.state, 'running');
  // With another one down the majority needs it.
  await killNode(cluster, 4);
  await Promise.all(PARTITIONS.map((p) => recorder.writeMany(TOPIC, p, 2)));
  await cluster.startNode(4);
});

test('nothing acknowledged was lost', () => recorder.judge());

test.after(async () => {
  await recorder.client.close();
  await cluster.kill();
});

test.run();
