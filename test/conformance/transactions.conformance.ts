/** Transactions with the Java client, librdkafka and kafkajs. time limit: 600 s */
import { rejects } from 'node:assert/strict';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { TestCluster } from '../support/cluster.js';
import { ALL_CLIENTS, clientMatrix, eventuallyEqual } from './drivers/client-matrix.js';
import { type Driver, type Isolation, type Producer, WAIT } from './drivers/driver.js';
import type { JavaDriver } from './drivers/java.js';
import { GROUPS_AT_ONCE } from './group-scenarios.js';

const FENCED = /fenced|old epoch/i;

const cluster = await TestCluster.start({ settings: [GROUPS_AT_ONCE] });
const clientTest = clientMatrix(cluster);

async function values(client: Driver, topic: string, isolation: Isolation = 'read_committed') {
  return (await client.read(topic, isolation)).map(([, , value]) => value);
}

async function beginWith(producer: Producer, value: string, ...topics: string[]): Promise<void> {
  await producer.begin();
  for (const topic of topics) await producer.send(topic, [['key', value]]);
}

/** Creates a topic with a record of an open transaction between two plain ones. */
async function openTransaction(client: Driver, id: string, transactionTimeoutMs = WAIT.timeoutMs) {
  await cluster.createTopic(id, 1);
  const plain = await client.producer();
  const producer = await client.producer({ transactionalId: id, transactionTimeoutMs });
  await plain.send(id, [['key', 'before']]);
  await beginWith(producer, 'open', id);
  await plain.send(id, [['key', 'after']]);
  return producer;
}

clientTest('commits and aborts apply to every partition', ALL_CLIENTS, async (client, id) => {
  const topics = ['a', 'b', 'c'].map((suffix) => `${id}-${suffix}`);
  for (const topic of topics) await cluster.createTopic(topic, 1);
  const producer = await client.producer({ transactionalId: id, codec: 'gzip' });
  const outcomes = ['abort', 'commit', 'abort', 'abort', 'commit'] as const;
  for (const outcome of outcomes) {
    await beginWith(producer, outcome, ...topics);
    await producer[outcome]();
  }
  // Each marker takes one offset.
  const all = outcomes.map((outcome, i) => [2 * i, 'key', outcome] as const);
  const committed = all.filter(([, , outcome]) => outcome === 'commit');
  for (const topic of topics) {
    await eventuallyEqual(() => client.read(topic, 'read_committed'), committed);
    assert.equal(await client.read(topic, 'read_uncommitted'), all);
  }
});

clientTest('read_committed stops at an open transaction', ALL_CLIENTS, async (client, id) => {
  const producer = await openTransaction(client, id);
  assert.equal(await values(client, id), ['before']);
  assert.equal(await values(client, id, 'read_uncommitted'), ['before', 'open', 'after']);
  await producer.commit();
  await eventuallyEqual(() => values(client, id), ['before', 'open', 'after']);
});

for (const [groupProtocol, clients] of [
  ['classic', ALL_CLIENTS],
  ['consumer', ['Java', 'librdkafka']],
] as const) {
  clientTest(`offsets of a ${groupProtocol} group move on commit`, clients, async (client, id) => {
    const output = `${id}-output`;
    for (const topic of [id, output]) await cluster.createTopic(topic, 1);
    const plain = await client.producer();
    for (const value of 'abc') await plain.send(id, [['key', value]]);
    const producer = await client.producer({ transactionalId: id });
    const consumed: number[] = [];
    for (const outcome of ['abort', 'commit', 'abort', 'commit'] as const) {
      await beginWith(producer, outcome, output);
      consumed.push(await producer.consumeOne({ group: id, groupProtocol, topic: id }));
      await producer[outcome]();
    }
    assert.equal(consumed, [0, 0, 1, 1]);
    await eventuallyEqual(() => values(client, output), ['commit', 'commit']);
  });
}

clientTest('a new producer fences the old one', ALL_CLIENTS, async (client, id) => {
  const zombie = await openTransaction(client, id);
  const successor = await client.producer({ transactionalId: id });
  await beginWith(successor, 'successor', id);
  await rejects(zombie.commit(), FENCED);
  await successor.commit();
  await eventuallyEqual(() => values(client, id), ['before', 'after', 'successor']);
});

clientTest('a transaction that times out is aborted', ALL_CLIENTS, async (client, id) => {
  const producer = await openTransaction(client, id, 5_000);
  await eventuallyEqual(() => values(client, id), ['before', 'after']);
  await rejects(producer.commit(), /fenced|old epoch|invalid state/i);
  assert.equal(await values(client, id), ['before', 'after']);
});

clientTest('a timeout above the maximum is refused', ALL_CLIENTS, async (client, id) => {
  const created = client.producer({ transactionalId: id, transactionTimeoutMs: 900_001 });
  await rejects(
    created.then((producer) => producer.begin()),
    /timeout is larger than the maximum/,
  );
});

clientTest('the admin client lists, describes and fences', ['Java'], async (client, id) => {
  const admin = <T>(method: string, state?: string) =>
    (client as JavaDriver).call<T>(method, { transactionalId: id, topic: id, state });
  await rejects(admin('describeTransactions'), /TransactionalIdNotFound/);
  const producer = await openTransaction(client, id);
  assert.ok((await admin<string[]>('listTransactions', 'Ongoing')).includes(id));
  assert.not((await admin<string[]>('listTransactions', 'CompleteCommit')).includes(id));
  assert.is(await admin('describeTransactions'), `Ongoing ${WAIT.timeoutMs} [${id}-0]`);
  assert.equal(await admin('describeProducers'), [1]);
  await admin('fenceProducers');
  await rejects(producer.commit(), FENCED);
  assert.equal(await admin('describeProducers'), []);
  assert.equal(await values(client, id), ['before', 'after']);
});

clientTest('an open transaction survives a crash of all nodes', ALL_CLIENTS, async (client, id) => {
  const producer = await openTransaction(client, id);
  await cluster.crashAndRestart(cluster.nodeIds);
  assert.equal(await values(client, id), ['before']);
  await producer.commit();
  await eventuallyEqual(() => values(client, id), ['before', 'open', 'after']);
});

test.run();
