/** kafkajs transactions on the three nodes of lograft/testing. */
import type { Kafka, Producer, Transaction } from 'kafkajs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { TRANSACTIONS_TOPIC } from '#src/base/partition-key.js';
import { startCluster, type TestCluster } from '#src/testing/start-cluster.js';
import { kafkaOf, readTopic, until } from '../testing/kafka.js';

const PARTITIONS = [0, 1, 2];
const TIMEOUT_MS = 60_000;
const clients: { disconnect(): Promise<void> }[] = [];
let cluster: TestCluster;
let kafka: Kafka;

test.before(async () => {
  const settings = { 'num.partitions': 3, 'transaction.state.log.num.partitions': 1 };
  cluster = await startCluster({ settings });
  kafka = kafkaOf(cluster);
});
test.after.each(async () => {
  await Promise.all(clients.splice(0).map((client) => client.disconnect()));
});
test.after(() => cluster.close());

async function connect(transactionalId: string): Promise<Producer> {
  const producer = kafka.producer({ transactionalId, transactionTimeout: TIMEOUT_MS });
  clients.push(producer);
  await producer.connect();
  return producer;
}

async function write(producer: Producer, topic: string, value: string): Promise<Transaction> {
  const transaction = await producer.transaction();
  const messages = PARTITIONS.map((partition) => ({ partition, value }));
  await transaction.send({ topic, messages });
  return transaction;
}

/** Commits a sentinel, and checks what a read_committed consumer sees before it. */
async function assertVisible(topic: string, expected: readonly string[]): Promise<void> {
  await (await write(await connect('sentinel'), topic, 'end')).commit();
  const { consumer, values } = await readTopic(kafka, topic, topic);
  clients.push(consumer);
  await until('the sentinels', () => values.filter((value) => value === 'end').length === 3);
  const all = PARTITIONS.flatMap(() => [...expected, 'end']);
  assert.equal(values.sort(), all.sort());
}

const failureOf = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => 'none',
    (error: { type: string }) => error.type,
  );

test('only committed transactions are visible', async () => {
  const producer = await connect('basic');
  await (await write(producer, 'basic', 'a')).commit();
  await (await write(producer, 'basic', 'b')).abort();
  await (await write(producer, 'basic', 'c')).commit();
  await assertVisible('basic', ['a', 'c']);
});

test('a new instance aborts and fences a zombie', async () => {
  const zombie = await write(await connect('zombie'), 'zombie', 'old');
  await (await write(await connect('zombie'), 'zombie', 'new')).commit();
  const late = zombie.send({ topic: 'zombie', messages: [{ value: 'late' }] });
  assert.is(await failureOf(late), 'INVALID_PRODUCER_EPOCH');
  assert.is(await failureOf(zombie.commit()), 'INVALID_PRODUCER_EPOCH');
  await assertVisible('zombie', ['new']);
});

test('a transaction is aborted after its timeout', async () => {
  const slow = await write(await connect('slow'), 'slow', 'a');
  await cluster.clock.advance(TIMEOUT_MS + 1_000);
  assert.is(await failureOf(slow.commit()), 'INVALID_PRODUCER_EPOCH');
  await assertVisible('slow', []);
});

test('a re-created topic neither blocks a commit nor gets its marker', async () => {
  const producer = await connect('kept');
  const transaction = await write(producer, 'kept', 'a');
  await transaction.send({ topic: 'gone', messages: [{ value: 'b' }] });
  const admin = kafka.admin();
  clients.push(admin);
  await admin.deleteTopics({ topics: ['gone'] });
  await admin.createTopics({ topics: [{ topic: 'gone', numPartitions: 3 }] });
  await transaction.commit();
  await (await write(producer, 'kept', 'c')).commit();
  await assertVisible('kept', ['a', 'c']);
  assert.equal(
    (await admin.fetchTopicOffsets('gone')).map(({ high }) => high),
    ['0', '0', '0'],
  );
});

test('a new coordinator finishes a decided transaction and continues an open one', async () => {
  const open = await write(await connect('open'), 'killed', 'a');
  const decided = await write(await connect('decided'), 'killed', 'b');
  const coordinator = cluster.leaderOf(TRANSACTIONS_TOPIC, 0);
  // The marker for this leader cannot arrive until the link is relayed, a second later.
  const leaders = PARTITIONS.map((partition) => cluster.leaderOf('killed', partition));
  cluster.cut(
    coordinator,
    leaders.find((leader) => leader !== coordinator),
  );
  await decided.commit();
  cluster.kill(coordinator);
  cluster.heal();
  await cluster.settle();
  await cluster.start(coordinator);
  await cluster.settle();
  await open.commit();
  await assertVisible('killed', ['a', 'b']);
});

test.run();
