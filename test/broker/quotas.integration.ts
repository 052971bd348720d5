/** Quotas on a node with two shards, over Kafka and HTTP. Durations have lower bounds only. */
import { statSync } from 'node:fs';
import { request } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { Kafka, logLevel } from 'kafkajs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { crc32c } from '#src/native/crc32c.js';
import { describeClientQuotasApi } from '#src/protocol/kafka/messages/describe-client-quotas.js';
import { fetchApi } from '#src/protocol/kafka/messages/fetch.js';
import { produceApi } from '#src/protocol/kafka/messages/produce.js';
import { encodeBatch } from '#src/records/batch.js';
import type { QuotaEntity, QuotaKey } from '#src/security/quota/quota-entity.js';
import { HttpClient } from '../frontend/http/http-client.js';
import { lograft, TestCluster } from '../support/cluster.js';
import { KafkaConnection } from '../support/kafka-connection.js';
import { listUsers, setQuota, setUser } from '../support/security-admin.js';
import { sleep, waitFor } from '../support/wait-for.js';

const VALUE = Buffer.alloc(10_000, 'x');
const ANONYMOUS = { user: 'ANONYMOUS' };
let cluster: TestCluster;
let admin: KafkaConnection;
const cleanups: (() => unknown)[] = [];

test.before(async () => {
  cluster = await TestCluster.start({ nodes: 1, settings: ['num.shards=2'] });
  await cluster.createTopic('t', 1);
  admin = await KafkaConnection.open(cluster.address('kafka'), 'admin');
  for (let i = 0; i < 20; i++) await produce(admin);
});
test.after.each(async () => {
  for (const cleanup of cleanups.splice(0)) await cleanup();
});
test.after(async () => {
  admin.close();
  await cluster.down();
});

async function limit(entity: QuotaEntity, key: QuotaKey, value: number | null): Promise<void> {
  assert.is(await setQuota(admin, entity, key, value), 'NONE');
  cleanups.push(() => setQuota(admin, entity, key, null));
}

async function connect(clientId: string): Promise<KafkaConnection> {
  const connection = await KafkaConnection.open(cluster.address('kafka'), clientId);
  cleanups.push(() => connection.close());
  await listUsers(connection);
  return connection;
}

const canConnect = (clientId: string) => connect(clientId).then(Boolean, () => false);

/** Returns the throttle time. */
async function produce(connection: KafkaConnection): Promise<number> {
  const bytes = encodeBatch(
    { records: [{ key: null, value: VALUE, timestamp: Date.now() }] },
    crc32c,
  );
  const partitionData = [{ index: 0, records: { bytes, start: 0, length: bytes.length } }];
  const body = { acks: -1, timeoutMs: 9_000, topicData: [{ name: 't', partitionData }] };
  const { responses, throttleTimeMs } = await connection.request(produceApi, 7, body);
  assert.is(responses[0]?.partitionResponses[0]?.errorCode, 0);
  return throttleTimeMs;
}

/** On a new connection, so consecutive calls alternate between the shards. */
function http(path: string, body?: Buffer) {
  const method = body === undefined ? 'GET' : 'POST';
  const headers = body === undefined ? {} : { 'content-type': 'application/octet-stream' };
  return new Promise<{ status: unknown; retryAfter: number; body: Buffer }>((resolve, reject) => {
    request({ ...cluster.address('http'), path, method, headers, agent: false }, (response) => {
      const head = {
        status: response.statusCode,
        retryAfter: Number(response.headers['retry-after']),
      };
      resolve(buffer(response).then((body) => ({ ...head, body })));
    })
      .on('error', reject)
      .end(body);
  });
}

async function violations(key: QuotaKey): Promise<number> {
  const page = String((await http('/metrics')).body);
  return Number(page.match(`violations_total.*${key}"} (\\d+)`)?.[1]);
}

function events(offset: string): Promise<Response> {
  const { host, port } = cluster.address('http');
  const url = `http://${host}:${port}/topics/t/partitions/0/events?offset=${offset}`;
  return fetch(url, { signal: AbortSignal.timeout(20_000) });
}

async function readUntil({ body }: Response, wanted: string): Promise<void> {
  let text = '';
  for await (const chunk of body ?? []) {
    text += Buffer.from(chunk).toString();
    if (text.includes(wanted)) return;
  }
  assert.unreachable(`the stream ended without ${wanted}`);
}

test('a producer over its quota is muted on every shard, until the quota is removed', async () => {
  const first = await connect('greedy');
  assert.is(await produce(first), 0);
  await limit({ 'client-id': 'greedy' }, 'producer_byte_rate', 10);
  // This one takes the shortcut for repeated requests.
  assert.ok((await produce(first)) > 900_000);
  const held = [first, await connect('greedy')].map(produce);
  assert.is(await produce(admin), 0);
  assert.is(await Promise.race([...held, sleep(200).then(() => 'muted')]), 'muted');
  await limit({ 'client-id': 'greedy' }, 'producer_byte_rate', null);
  assert.equal(await Promise.all(held), [0, 0]);
});

test('a consumer over its quota gets empty responses', async () => {
  await limit({ 'client-id': 'reader' }, 'consumer_byte_rate', 10);
  const reader = await connect('reader');
  const topics = [
    { topic: 't', partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1e6 }] },
  ];
  for (const batches of [1, 0]) {
    const body = { maxWaitMs: 50, minBytes: 1, maxBytes: 1e6, topics };
    const { responses, throttleTimeMs } = await reader.request(fetchApi, 11, body);
    const partition = responses[0]?.partitions[0];
    assert.is(partition?.errorCode, 0);
    assert.is(Math.round((partition?.records?.length ?? 0) / VALUE.length), batches);
    assert.ok(throttleTimeMs > 900_000);
  }
});

test('kafkajs is slowed down, also with acks=0', async () => {
  await limit({ 'client-id': 'kafkajs' }, 'producer_byte_rate', 100_000);
  const producer = new Kafka({
    brokers: [...cluster.bootstrap],
    logLevel: logLevel.NOTHING,
  }).producer();
  await producer.connect();
  cleanups.push(() => producer.disconnect());
  const startMs = performance.now();
  for (let i = 0; i < 17; i++)
    await producer.send({ topic: 't', acks: i < 15 ? 0 : -1, messages: [{ value: VALUE }] });
  assert.ok(performance.now() - startMs >= 600);
});

test('HTTP streams are paced, on the fast path and in Fastify', async () => {
  await limit(ANONYMOUS, 'consumer_byte_rate', 150_000);
  // One start for all, because the usage also drains between the requests.
  const startMs = performance.now();
  for (const minimumMs of [0, 1_000, 2_000]) {
    const { body } = await http('/topics/t/partitions/0/stream?offset=0&end=20');
    assert.is(Math.round(body.length / VALUE.length), 20);
    assert.ok(performance.now() - startMs >= minimumMs);
  }
});

test('HTTP requests far over a quota get 429', async () => {
  const entity = { ...ANONYMOUS, 'client-id': null };
  await limit(entity, 'producer_byte_rate', 10);
  await limit(entity, 'consumer_byte_rate', 10);
  const path = '/topics/t/partitions/0/records';
  for (const send of [() => http('/topics/t/records', VALUE), () => http(`${path}?offset=0`)]) {
    assert.is((await send()).status, 200);
    for (const { status, retryAfter } of [await send(), await send()]) {
      assert.is(status, 429);
      assert.ok(retryAfter > 900);
    }
  }
  assert.ok((await violations('producer_byte_rate')) > 0);
});

test('an event stream is paced', async () => {
  await limit({ 'client-id': null }, 'consumer_byte_rate', 100_000);
  const startMs = performance.now();
  await readUntil(await events('0'), 'id: 19\n');
  assert.ok(performance.now() - startMs >= 700);
});

test('a throttled event stream starts at once, and misses no record', async () => {
  await limit({ 'client-id': null }, 'consumer_byte_rate', 1);
  await http('/topics/t/partitions/0/records?offset=0');
  assert.is((await events('99999')).status, 416);
  const response = await events('latest');
  await http('/topics/t/records', Buffer.from('meanwhile'));
  await limit({ 'client-id': null }, 'consumer_byte_rate', null);
  await readUntil(response, 'meanwhile');
});

test('a REST consumer is charged for the records that it receives', async () => {
  const client = new HttpClient(cluster);
  const post = (path: string, body: object) =>
    client.post(1, path, JSON.stringify(body), 'application/vnd.kafka.v2+json');
  const path = '/consumers/g/instances/c';
  await post('/consumers/g', { name: 'c', 'auto.offset.reset': 'earliest' });
  await post(`${path}/assignments`, { partitions: [{ topic: 't', partition: 0 }] });
  const poll = () => client.ask(1, `${path}/records?max_bytes=1&timeout=20000`);
  // Each poll reads over 200 kB and delivers 10 kB. Earlier tests left up to 300 kB of usage.
  await limit(ANONYMOUS, 'consumer_byte_rate', 500_000);
  const before = await violations('consumer_byte_rate');
  for (let i = 0; i < 10; i++) assert.is((await poll()).json.length, 1);
  assert.is(await violations('consumer_byte_rate'), before);
  await limit(ANONYMOUS, 'consumer_byte_rate', 10);
  await poll();
  assert.is((await poll()).status, 429);
});

test('a REST producer over its quota gets 429, and the metric counts it', async () => {
  await limit(ANONYMOUS, 'producer_byte_rate', 10);
  const before = await violations('producer_byte_rate');
  const body = JSON.stringify({ records: [{ value: String(VALUE) }] });
  const type = 'application/vnd.kafka.json.v2+json';
  for (const status of [200, 429]) {
    assert.is((await new HttpClient(cluster).post(1, '/topics/t', body, type)).status, status);
  }
  assert.is(await violations('producer_byte_rate'), before + 1);
});

test("a user's connections count across shards and protocols", async () => {
  await limit({ ...ANONYMOUS, 'client-id': 'admin' }, 'max_connections', 1);
  await limit(ANONYMOUS, 'max_connections', 1);
  const holder = await connect('a');
  assert.not(await canConnect('b'));
  assert.is((await http('/topics/t/records', VALUE)).status, 429);
  assert.is((await http('/readyz')).status, 200);
  holder.close();
  await waitFor(
    'the fast path',
    async () => (await http('/topics/t/records', VALUE)).status === 200,
  );
  await waitFor('Fastify', async () => (await http('/topics')).status === 200);
  await waitFor('Kafka', () => canConnect('b'));
  await limit(ANONYMOUS, 'max_connections', null);
});

test('connections beyond the rate of their address are closed', async () => {
  await limit({ ip: '127.0.0.1' }, 'connection_creation_rate', 1);
  const results = await Promise.all(Array.from({ length: 20 }, () => canConnect('a')));
  assert.is(new Set(results).size, 2);
});

test('DescribeClientQuotas filters by name, default and strictness', async () => {
  const entities = [
    { user: 'a' },
    { user: null },
    { user: 'a', 'client-id': 'c' },
    { 'client-id': 'c' },
  ];
  for (const [i, entity] of entities.entries()) await limit(entity, 'consumer_byte_rate', i + 1);
  const find = async (matchType: number, match: string | null, strict: boolean) => {
    const components = [{ entityType: 'user', matchType, match }];
    const { entries } = await admin.request(describeClientQuotasApi, 1, { components, strict });
    return entries?.map(({ values }) => values[0]?.value).sort();
  };
  assert.equal(await find(0, 'a', false), [1, 3]);
  assert.equal(await find(1, null, false), [2]);
  assert.equal(await find(2, null, true), [1, 2]);
  assert.is(await find(0, null, true), undefined);
});

test('verifiers are hidden from other accounts, log dump and consumers', async () => {
  assert.is(await setUser(admin, 'alice', true), 'NONE');
  const topic = '__cluster_metadata';
  const folder = `${cluster.dataDir}/node-1/${topic}-0`;
  assert.is(statSync(folder).mode & 0o077, 0);
  const { stdout } = await lograft(['log', 'dump', '--records', folder]);
  assert.match(stdout, '[redacted]');
  assert.not.match(stdout, /storedKey|cluster-secret/);
  assert.is((await http(`/topics/${topic}/partitions/0/stream`)).status, 404);
});

test.run();
