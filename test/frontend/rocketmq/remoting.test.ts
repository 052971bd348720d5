/** RocketMQ's requests on three nodes. test/conformance/rocketmq runs the Java and Go clients. */
import { once } from 'node:events';
import { deflateSync } from 'node:zlib';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { NOTICE, REQUEST, RESPONSE } from '#src/frontend/rocketmq/codec/codes.js';
import { startCluster, type TestCluster } from '#src/testing/start-cluster.js';
import { waitFor } from '../../support/wait-for.js';
import { RawClient } from './raw-client.js';
import { brokerOffsetOf, decodeStored, encodeBatch } from './wire.js';

const SUSPEND = { sysFlag: 6, suspendTimeoutMillis: 20_000 };

let cluster: TestCluster;
const clients: RawClient[] = [];

test.before(async () => {
  cluster = await startCluster({ nodes: 3 });
});
test.after.each(async () => {
  await Promise.all(clients.splice(0).map((client) => client.close()));
});
test.after(() => cluster?.close());

function open(nodeIndex: number, isBinary = false): RawClient {
  const client = new RawClient(cluster.brokersOf('rocketmq')[nodeIndex] as string, { isBinary });
  clients.push(client);
  return client;
}

const json = ({ body }: { body: Buffer }) => JSON.parse(body.toString());
const bodies = ({ messages }: { messages: { body: string }[] }) => messages.map(({ body }) => body);

async function awaitMessage(client: RawClient, topic: string, offset: number) {
  return waitFor(`a message in ${topic}`, async () => {
    await cluster.clock.advance(100);
    return (await client.pull(topic, offset)).messages[0];
  });
}

test('the first send creates a topic, and each node is its own master', async () => {
  const client = open(1, true);
  assert.is((await client.call(REQUEST.ROUTE, { topic: 'first' })).code, RESPONSE.TOPIC_NOT_EXIST);
  await client.send('first', 'x');
  const { brokerDatas, queueDatas } = json(await client.must(REQUEST.ROUTE, { topic: 'first' }));
  const [one, two, three] = cluster.brokersOf('rocketmq');
  assert.equal(brokerDatas[0].brokerAddrs, { 0: two, 1: one, 3: three });
  assert.is(queueDatas[0].writeQueueNums, 2);
});

test('batches and compressed bodies are pulled, filtered and found on other nodes', async () => {
  const [producer, consumer] = [open(0), open(2)];
  const batch = ['a', 'b', 'c'].map((tag, n) => {
    return { body: Buffer.from(tag), properties: { TAGS: tag, KEYS: `k${n} all`, n: `${n}` } };
  });
  const ids = await producer.send('plain', encodeBatch(batch), {}, { m: 'true' });
  await producer.send('plain', deflateSync('zipped'), { UNIQ_KEY: 'z' }, { f: 0x301 });
  const all = async () => bodies(await consumer.pull('plain', 0)).join();
  await waitFor('all messages', async () => (await all()) === 'a,b,c,zipped');
  assert.equal(bodies(await consumer.pull('plain', 1, { maxMsgNums: 1 })), ['b']);
  assert.equal(bodies(await consumer.pull('plain', 0, { subscription: 'a || c' })), ['a', 'c']);
  const sql = { expressionType: 'SQL92', subscription: "n > 0 AND TAGS <> 'c'" };
  assert.equal(bodies(await consumer.pull('plain', 0, sql)), ['b']);
  assert.equal(await consumer.pull('plain', 0, { subscription: 'none' }), {
    ...{ code: RESPONSE.PULL_RETRY_IMMEDIATELY, next: 4, messages: [] },
  });
  const beyond = await consumer.pull('plain', 99);
  assert.equal([beyond.code, beyond.next], [RESPONSE.PULL_OFFSET_MOVED, 4]);

  const offset = brokerOffsetOf(ids.split(',')[1] as string);
  const find = async (code: number, fields: Record<string, string | number>) =>
    bodies({ messages: decodeStored((await consumer.call(code, fields)).body) });
  assert.equal(await find(REQUEST.VIEW_BY_ID, { offset }), ['b']);
  const range = { maxNum: 32, beginTimestamp: 0, endTimestamp: '9223372036854775807' };
  const query = (key: string, more = {}) =>
    find(REQUEST.QUERY_BY_KEY, { topic: 'plain', key, ...range, ...more });
  assert.equal(await query('all'), ['a', 'b', 'c']);
  assert.equal(await query('al'), []);
  assert.equal(await query('all', { endTimestamp: 1 }), []);
  assert.equal(await query('z', { _UNIQUE_KEY_QUERY: 'true' }), ['zipped']);
});

test('a long poll ends with the next message, which may be a delayed one', async () => {
  const [producer, consumer] = [open(0), open(1)];
  await producer.send('later', 'delayed', { DELAY: '5' });
  const poll = consumer.pull('later', 0, SUSPEND);
  await producer.send('later', 'now');
  assert.equal(bodies(await poll), ['now']);
  assert.is((await consumer.pull('later', 1)).code, RESPONSE.PULL_NOT_FOUND);
  await cluster.clock.advance(60_000);
  assert.is((await awaitMessage(consumer, 'later', 1)).body, 'delayed');
});

test('a failed message is retried, and then dead', async () => {
  const client = open(2);
  const id = await client.send('failing', 'poison', { TAGS: 't' });
  const sendBack = (offset: string) =>
    client.must(REQUEST.SEND_BACK, { group: 'g', offset, delayLevel: 1, maxReconsumeTimes: 1 });
  await sendBack(brokerOffsetOf(id));
  const retried = await awaitMessage(client, '%RETRY%g', 0);
  const { RETRY_TOPIC, ORIGIN_MESSAGE_ID, TAGS } = retried.properties;
  assert.equal(
    [retried.reconsumeTimes, RETRY_TOPIC, ORIGIN_MESSAGE_ID, TAGS],
    [1, 'failing', id, 't'],
  );
  await sendBack(retried.brokerOffset);
  assert.is((await awaitMessage(client, '%DLQ%g', 0)).reconsumeTimes, 2);
});

test('the first decision is final, and an undecided message is checked', async () => {
  const client = open(0);
  const prepare = (body: string) =>
    client.send('half', body, { TRAN_MSG: 'true', CHECK_IMMUNITY_TIME_IN_SECONDS: '1' });
  const end = (commitLogOffset: string, commitOrRollback: number) => {
    const fields = { producerGroup: 'producers', commitLogOffset, commitOrRollback };
    return client.call(REQUEST.END_TRANSACTION, fields);
  };
  const rolledBack = brokerOffsetOf(await prepare('rolled back'));
  assert.is((await end(rolledBack, 12)).code, RESPONSE.SUCCESS);
  assert.is((await end(rolledBack, 8)).code, RESPONSE.SYSTEM_ERROR);
  await prepare('checked');
  await cluster.clock.advance(2_000);
  const isChecked = ({ body }: { body: Buffer }) => decodeStored(body)[0]?.body === 'checked';
  const check = await waitFor('the check', () => client.notices.find(isChecked));
  await end(check.fields.get('commitLogOffset') as string, 8);
  assert.is((await awaitMessage(client, 'half', 0)).body, 'checked');
});

test('a reply reaches its requester on another node', async () => {
  const [requester, responder] = [open(0), open(1)];
  await requester.send('rpc', 'ping', { REPLY_TO_CLIENT: 'me', CORRELATION_ID: '7' });
  const { properties } = await awaitMessage(responder, 'rpc', 0);
  const fields = responder.sendFields('DefaultCluster_REPLY_TOPIC', properties);
  await responder.must(REQUEST.REPLY_V2, fields, Buffer.from('pong'));
  const reply = await requester.notice(NOTICE.REPLY);
  assert.is(reply.body.toString(), 'pong');
  assert.ok(reply.fields.get('properties')?.includes('REPLY_TO_CLIENT\x01me\x02'));
});

test('members on two nodes see each other, and a rewind reaches a waiting one', async () => {
  const [a, b] = [open(0), open(1)];
  const group = { consumerGroup: 'pair' };
  const queue = { ...group, topic: 'shared', queueId: 0 };
  await a.send('shared', 'one', { TAGS: 'x' });
  await a.send('shared', 'two', { TAGS: 'y' });
  await a.join('a', 'pair', 'shared', 'y');
  await b.join('b', 'pair', 'shared', 'y');
  await a.notice(NOTICE.MEMBERS_CHANGED);
  assert.equal(json(await b.must(REQUEST.MEMBERS, group)).consumerIdList, ['a', 'b']);
  // A third node takes the filter from the members' heartbeats.
  const pushed = await open(2).pull('shared', 1, { ...group, sysFlag: 0, subVersion: 1 });
  assert.equal(bodies(pushed), ['two']);

  const stored = async () => (await b.must(REQUEST.READ_OFFSET, queue)).fields.get('offset');
  await a.must(REQUEST.COMMIT_OFFSET, { ...queue, commitOffset: 2 });
  assert.is(await stored(), '2');
  const poll = a.pull('shared', 2, { ...group, ...SUSPEND });
  await b.must(REQUEST.RESET_OFFSETS, { group: 'pair', topic: 'shared', timestamp: 0 });
  assert.equal(await poll, { code: RESPONSE.PULL_OFFSET_MOVED, next: 0, messages: [] });
  await a.must(REQUEST.COMMIT_OFFSET, { ...queue, commitOffset: 2 });
  assert.is(await stored(), '0');
});

test('bad requests are refused, and a malformed frame closes only its connection', async () => {
  const [client, other] = [open(0), open(0)];
  await client.send('strict', 'x');
  const send = async (topic: string, properties = {}, more = {}, body = Buffer.from('x')) =>
    (await client.call(REQUEST.SEND_V2, client.sendFields(topic, properties, more), body)).code;
  const illegal = [
    await send('strict', {}, { f: 1 }),
    await send('strict', {}, { f: 1 }, deflateSync(Buffer.alloc(17 << 20))),
    await send('strict', {}, {}, Buffer.alloc(6 << 20)),
    await send('strict', {}, { m: 'true' }),
    await send('strict', { DELAY: 'soon' }),
    await send('strict', { 'lograft-moved': 'redrive' }),
  ];
  assert.equal(new Set(illegal), new Set([RESPONSE.MESSAGE_ILLEGAL]));
  assert.is(await send('../etc'), RESPONSE.TOPIC_NOT_EXIST);
  assert.is(await send('strict', {}, { e: 9 }), RESPONSE.SYSTEM_ERROR);
  assert.is((await client.pull('strict', 0, { sysFlag: 8 })).code, 23);
  assert.is((await client.call(REQUEST.VIEW_BY_ID, { offset: -1 })).code, RESPONSE.SYSTEM_ERROR);
  // These change the broker's configuration, and upload a filter class.
  for (const code of [25, 302]) assert.is((await client.call(code)).code, RESPONSE.NOT_SUPPORTED);
  for (const code of Object.values(REQUEST)) {
    assert.ok((await client.call(code, {}, Buffer.from('[]'))).code >= 0);
  }
  client.socket.write(Buffer.from('0000000500000009ff', 'hex'));
  await once(client.socket, 'close');
  assert.equal(bodies(await other.pull('strict', 0)), ['x']);
});

test('a queue lock and a message id survive the loss of each node', async () => {
  const offset = brokerOffsetOf(await open(0).send('ordered', 'kept'));
  const mqSet = [{ topic: 'ordered', brokerName: 'lograft', queueId: 0 }];
  const lock = async (client: RawClient, clientId: string) =>
    json(await client.must(REQUEST.LOCK, {}, { consumerGroup: 'o', clientId, mqSet })).lockOKMQSet;
  assert.equal(await lock(open(0), 'holder'), mqSet);
  for (const [i, nodeId] of cluster.nodeIds.entries()) {
    cluster.kill(nodeId);
    const client = open((i + 1) % 3);
    assert.equal(await lock(client, 'rival'), []);
    assert.equal(await lock(client, 'holder'), mqSet);
    const { body } = await client.must(REQUEST.VIEW_BY_ID, { offset });
    assert.is(decodeStored(body)[0]?.body, 'kept');
    await cluster.start(nodeId);
    await cluster.settle();
  }
});

test.run();
