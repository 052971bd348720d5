/** Compaction across the replicas of an in-process cluster. Node 1 leads at first. */
import kafkajs, { type Admin } from 'kafkajs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { RACK_AWARE_SELECTOR } from '#src/config/settings.js';
import type { Cluster } from '#src/testing/cluster.js';
import { type LogLine, startCluster, type TestCluster } from '#src/testing/start-cluster.js';
import { kafkaOf, readTopic, until } from '../../testing/kafka.js';
import { KeyedTopic, TOPIC } from './keyed-topic.js';

const RETENTION_MS = 2_000;
const WAIT_MS = 2_000;
const PRODUCER = { producerId: 7, producerEpoch: 0, baseSequence: 0 };
let cluster: TestCluster;
let topic: KeyedTopic;
let lines: LogLine[];
let configs: Setup['configs'];

type Setup = {
  readonly replicas?: number[];
  readonly configs?: Record<string, string | number>;
  readonly settings?: Record<string, number>;
};

async function start({ replicas = [1, 2, 3], configs: own, settings }: Setup = {}): Promise<void> {
  lines = [];
  cluster = await startCluster({
    racks: ['1', '2', '3'],
    settings: {
      'replica.selector.class': RACK_AWARE_SELECTOR,
      'log.cleaner.backoff.ms': 200,
      'log.cleaner.replica.wait.ms': WAIT_MS,
      ...settings,
    },
    onLog: (line) => lines.push(line),
  });
  topic = new KeyedTopic(cluster.brokers, cluster.clock.now);
  configs = { 'cleanup.policy': 'compact', 'max.compaction.lag.ms': 500, ...own };
  const configEntries = currentConfigs();
  const topics = [{ topic: TOPIC, replicaAssignment: [{ partition: 0, replicas }], configEntries }];
  await withAdmin((admin) => admin.createTopics({ topics }));
  await cluster.settle();
}

function currentConfigs(): { name: string; value: string }[] {
  return Object.entries({ ...configs }).map(([name, value]) => ({ name, value: String(value) }));
}

/** Until this is called tombstones stay, however slowly the test runs. */
async function expireTombstones(afterMs = 0): Promise<void> {
  configs = { ...configs, 'delete.retention.ms': afterMs };
  const type = kafkajs.ConfigResourceTypes.TOPIC;
  const resources = [{ type, name: TOPIC, configEntries: currentConfigs() }];
  await withAdmin((admin) => admin.alterConfigs({ validateOnly: false, resources }));
}

async function withAdmin<T>(use: (admin: Admin) => Promise<T>): Promise<T> {
  const admin = kafkaOf(cluster).admin();
  return use(admin).finally(() => admin.disconnect());
}

function moveTo(replicas: number[]): Promise<void> {
  const topics = [{ topic: TOPIC, partitionAssignment: [{ partition: 0, replicas }] }];
  return withAdmin((admin) => admin.alterPartitionReassignments({ topics }));
}

const leader = (): number => cluster.leaderOf(TOPIC, 0) ?? -1;
const count = (message: string): number => lines.filter((it) => it.message === message).length;

/** Advances the clock until each of the nodes serves exactly `expected`. */
async function reach(expected: string, nodeIds = [1, 2, 3], offset = 0): Promise<void> {
  for (const nodeId of nodeIds) {
    for (let left = 120; left > 0 && (await topic.read(nodeId, offset)) !== expected; left--) {
      await cluster.clock.advance(250);
    }
    assert.is(await topic.read(nodeId, offset), expected, `node ${nodeId}`);
  }
}

test.after.each(async () => {
  await cluster.close();
  assert.is(count('partition stopped'), 0);
});

test('an idle partition is compacted on every replica, and then left alone', async () => {
  await start({ configs: { 'max.compaction.lag.ms': 1e9, 'segment.ms': 2_000 } });
  await topic.write(1, 'a=1 b=1 c=1 a=2 b');
  await reach('c=1 a=2 b');
  await cluster.clock.advance(1_000);
  await expireTombstones();
  await reach('c=1 a=2');
  await cluster.clock.advance(RETENTION_MS);
  // The point, the offset that all have cleaned, and the horizon.
  assert.equal([count('compaction limits proposed'), count('log cleaned')], [3, 6]);
  await topic.write(1, 'd=3');
  const { consumer, values } = await readTopic(kafkaOf(cluster), TOPIC, 'readers');
  await until('kafkajs to read across the gaps', () => values.length >= 3);
  await consumer.disconnect();
  assert.equal(values, ['1', '2', '3']);
});

test('a follower that returns soon catches up by appends', async () => {
  await start({ settings: { 'log.cleaner.replica.wait.ms': 600_000 } });
  cluster.kill(3);
  await topic.write(1, 'a=1 a=2');
  await cluster.clock.advance(2_000);
  assert.is(await topic.read(1), 'a=1 a=2');
  await cluster.start(3);
  await reach('a=2');
  assert.is(count('prefix download started'), 0);
});

test('a tombstone outlasts a follower that still has the value', async () => {
  await start();
  await topic.write(1, 'a=1 b=0 b=1');
  await reach('a=1 b=1');
  await expireTombstones(RETENTION_MS);
  cluster.kill(3);
  await topic.write(1, 'a');
  await reach('b=1 a', [1, 2]);
  await cluster.clock.advance(2 * RETENTION_MS);
  assert.is(await topic.read(1), 'b=1 a');
  const returnedMs = cluster.clock.now();
  await cluster.start(3);
  await reach('b=1', [1]);
  // A consumer may have read the value from node 3 after its return.
  assert.ok(cluster.clock.now() - returnedMs >= RETENTION_MS);
  await reach('b=1');
  assert.is(count('prefix installed'), 1);
});

for (const durability of ['synced', 'cached']) {
  test(`limits and producer state survive restarts (${durability})`, async () => {
    await start({ configs: { durability } });
    await topic.write(1, 'a=1', PRODUCER);
    await topic.write(1, 'a b=1');
    await reach('a b=1');
    for (const nodeId of cluster.nodeIds) cluster.kill(nodeId);
    for (const nodeId of cluster.nodeIds) await cluster.start(nodeId);
    await reach('a b=1');
    await expireTombstones();
    await reach('b=1');
    assert.is(await topic.write(leader(), 'a=1', PRODUCER), 0, 'a retry is a duplicate');
    assert.is(await topic.read(leader()), 'b=1');
  });
}

test('a throttled new replica downloads the prefix once, under continuous writes', async () => {
  await start({ replicas: [1], settings: { 'replica.move.bytes.per.second': 1 << 20 } });
  await topic.write(1, 'a=0', PRODUCER);
  const large = Array.from({ length: 8 }, (_, i) => `k${i}=${'x'.repeat(300_000)}`);
  for (const record of [...large, 'a=1']) await topic.write(1, record);
  await cluster.clock.advance(2_000);
  await reach([...large, 'a=1'].join(' '), [1]);
  const startMs = cluster.clock.now();
  await moveTo([1, 2]);
  let value = 1;
  while (count('prefix installed') === 0 && value < 200) {
    await topic.write(1, `a=${++value}`);
    await cluster.clock.advance(100);
  }
  assert.ok(cluster.clock.now() - startMs > 1_500, 'throttled');
  assert.equal([count('prefix installed'), count('prefix download abandoned')], [1, 0]);
  await moveTo([2]);
  await reach(`a=${value}`, [2], 9);
  await until('node 2 to lead', () => leader() === 2);
  assert.ok((await topic.read(2)) === [...large, `a=${value}`].join(' '));
  assert.is(await topic.write(2, 'a=0', PRODUCER), 0, 'a retry is a duplicate');
});

test('a disk that fills during cleaning loses nothing and keeps tombstones', async () => {
  await start();
  await topic.write(1, 'a=1 b=1 a');
  // Node 3 is still sealing its output when the others have finished.
  cluster.slowDisk(3, 400);
  await reach('b=1 a', [1, 2]);
  const disk = (cluster as Cluster).diskOf(3);
  disk.capacityBytes = disk.usedBytes + (8 << 20);
  await expireTombstones();
  await cluster.clock.advance(2 * RETENTION_MS);
  assert.equal([await topic.read(1), await topic.read(3)], ['b=1 a', 'a=1 b=1 a']);
  const failures = count('log cleaning failed');
  assert.ok(failures > 0 && failures < 10, `${failures} attempts`);
  cluster.heal();
  await reach('b=1');
});

test('an open transaction holds the point, and a removed abort hides no later commit', async () => {
  await start({ configs: { 'delete.retention.ms': 500 } });
  const producer = kafkaOf(cluster).producer({ transactionalId: 'writer', idempotent: true });
  const send = async (key: string, value: string) => {
    const transaction = await producer.transaction();
    await transaction.send({ topic: TOPIC, messages: [{ key, value }] });
    return transaction;
  };
  await producer.connect();
  await topic.write(1, 'a=1');
  const open = await send('a', '2');
  await cluster.clock.advance(2_000);
  assert.is(await topic.read(1), 'a=1 a=2');
  await open.abort();
  await cluster.clock.advance(500);
  // A marker stays for as long as it is the last batch.
  await topic.write(1, 'c=4');
  await reach('a=1 c=4');
  await (await send('b', '3')).commit();
  await producer.disconnect();
  await cluster.clock.advance(2_000);
  const { consumer, values } = await readTopic(kafkaOf(cluster), TOPIC, 'readers');
  await until('the committed records', () => values.length >= 3);
  await consumer.disconnect();
  assert.equal(values, ['1', '4', '3']);
});

test('deleting a topic cancels its cleaning', async () => {
  await start();
  await topic.write(1, 'a=1 a=2');
  cluster.slowDisk(3, 400);
  await reach('a=2', [1, 2]);
  await withAdmin((admin) => admin.deleteTopics({ topics: [TOPIC] }));
  await cluster.clock.advance(8_000);
  assert.equal([count('log cleaned'), count('log cleaning failed')], [2, 0]);
});

test.run();
