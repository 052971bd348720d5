/** lograft/client against an in-process cluster with TLS and passwords. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import {
  type Client,
  type ClientError,
  type ClientOptions,
  createClient,
  type Message,
} from '#src/queue-client/create-client.js';
import { startCluster, type TestCluster } from '#src/testing/start-cluster.js';
import { writeCertificates } from '../support/certificates.js';
import { tempDir } from '../support/temp-dir.js';
import { waitFor } from '../support/wait-for.js';

const PATIENT = { timeoutMs: 40_000 };
let cluster: TestCluster;
let options: ClientOptions;
let client: Client;

test.before(async () => {
  const directory = tempDir('client');
  const { tls, ca } = await writeCertificates(directory);
  const [password, passwordFile] = ['pässword: 1', join(directory, 'password')];
  writeFileSync(passwordFile, password, { mode: 0o600 });
  cluster = await startCluster({
    listeners: [{ name: 'kafka' }, { name: 'http', tls: true, sasl: ['PLAIN'] }],
    initialUsers: [{ name: 'ada', passwordFile }],
    tls,
  });
  options = { urls: cluster.urls, username: 'ada', password, tls: { ca: ca.cert } };
});
test.before.each(() => {
  client = createClient(options);
});
test.after.each(() => client.close({ timeoutMs: 0 }));
test.after(() => cluster.close());

async function queueWith(name: string, values: unknown[], configs = {}): Promise<void> {
  await client.createQueue(name, { configs });
  await client.sendMany(
    name,
    values.map((value) => ({ value })),
  );
}

function statsOf(queue: string) {
  type Stats = { available: number; leased: number; totals: Record<string, number> };
  return client.request<Stats>('GET', `/queues/${queue}/subscriptions/${queue}`);
}

function untilLength(list: readonly unknown[], length: number) {
  return waitFor(`${length} messages`, () => list.length >= length, PATIENT);
}

async function collect(queue: string, count: number): Promise<Message[]> {
  const messages: Message[] = [];
  const worker = client.work(queue, (message) => messages.push(message));
  await untilLength(messages, count);
  await worker.stop();
  return messages;
}

/** A handler that runs until `finish` is called. */
function blockingHandler() {
  const started: Message[] = [];
  const gate = new AbortController();
  const finished = once(gate.signal, 'abort');
  const handler = (message: Message) => started.push(message) && finished;
  return { started, handler, finish: () => gate.abort() };
}

test('values keep their types, and a repeated id is delivered once', async () => {
  const values = ['é', '', '{}', { a: [1] }, [1], 0, null, Buffer.from('a'), Buffer.from([255])];
  await queueWith('types', []);
  const key = Buffer.from([254]);
  for (const value of ['first', 'again']) {
    await client.send('types', value, { id: 'x', key, headers: { key, trace: 't' } });
  }
  await queueWith('types', values);
  const [first, ...rest] = (await collect('types', values.length + 1)) as [Message, ...Message[]];
  assert.equal([first.value, first.id, first.key], ['first', 'x', key]);
  assert.equal(first.headers, { key, trace: 't', 'lograft-id': 'x' });
  assert.equal(
    rest.map(({ value }) => value),
    values,
  );
});

test('a wrong password and an unknown CA are reported', async () => {
  const failureWith = async (changes: Partial<ClientOptions>) => {
    const other = createClient({ ...options, ...changes });
    return other
      .send('types', 'a')
      .catch((error) => error)
      .finally(() => other.close());
  };
  assert.is((await failureWith({ password: 'wrong' })).status, 401);
  assert.match((await failureWith({ tls: {} })).message, 'certificate');
});

test('a worker leases only what it can start, and stop waits for it', async () => {
  await queueWith('slots', [1, 2, 3, 4, 5]);
  const { started, handler, finish } = blockingHandler();
  const worker = client.work('slots', handler, { concurrency: 3 });
  await untilLength(started, 3);
  const stopped = worker.stop();
  assert.is((await statsOf('slots')).leased, 3);
  finish();
  await stopped;
  const { available, leased, totals } = await statsOf('slots');
  assert.equal([available, leased, totals['acked']], [2, 0, 3]);
});

test('stopping during a receive leaves no message leased', async () => {
  await queueWith('busy', new Array(40).fill(1), { 'lease.ms': '1h' });
  for (let turns = 0; turns < 40; turns += 3) {
    const worker = client.work('busy', () => {});
    for (let i = 0; i < turns; i++) await nextTurn();
    await worker.stop();
    await waitFor('no lease', async () => (await statsOf('busy')).leased === 0, { everyMs: 5 });
  }
});

test('a stop that times out aborts the handler and releases its message at once', async () => {
  await queueWith('stuck', [1], { 'retry.delays': '1h' });
  const { started, handler } = blockingHandler();
  const worker = client.work('stuck', handler, { onError: () => {} });
  await untilLength(started, 1);
  await worker.stop({ timeoutMs: 0 });
  assert.ok(started[0]?.signal.aborted);
  assert.is((await collect('stuck', 1))[0]?.attempt, 2);
});

test('a poison message is dead-lettered with its error', async () => {
  await queueWith('poison', [1], { 'delivery.limit': 2, 'dead.letter.topic': 'dead' });
  client.work('poison', ({ attempt }) => Promise.reject(`no ${attempt}`), { onError: () => {} });
  assert.is((await collect('dead', 1))[0]?.deadLetter?.detail, 'no 2');
});

test('a lease is renewed, and its loss aborts the signal', async () => {
  await queueWith('slow', [1]);
  const codes: string[] = [];
  const { started, handler, finish } = blockingHandler();
  const onError = (error: Error) => codes.push((error as ClientError).code);
  const worker = client.work('slow', handler, { lease: '4s', onError });
  const deadline = async () => {
    type Peeked = { messages: [{ untilMs: number }] };
    const peeked = await client.request<Peeked>('GET', '/queues/slow/messages?state=leased');
    return peeked.messages[0].untilMs;
  };
  const first = await waitFor('a lease', deadline, PATIENT);
  await waitFor('a renewal', async () => (await deadline()) > first, { everyMs: 200 });
  assert.is(started[0]?.signal.aborted, false);
  await client.request('POST', '/queues/slow/seek?to=latest');
  await waitFor('the abort', () => started[0]?.signal.aborted);
  finish();
  await worker.stop();
  assert.equal(codes, ['LEASE_LOST']);
});

test('half messages are decided directly or by a check', async () => {
  await client.createQueue('orders');
  const dropped = await client.prepare('shop', 'orders', 'dropped');
  await dropped.rollback();
  assert.is(await dropped.commit().catch(({ code }) => code), 'ALREADY_DECIDED');
  const again = client.prepare('shop', 'orders', 'dropped', { id: dropped.id });
  assert.is(await again.catch(({ code }) => code), 'ALREADY_DECIDED');
  await (await client.prepare('shop', 'orders', 'direct')).commit();
  await client.prepare('shop', 'orders', { n: 1 }, { id: 'order/1', checkAfter: '1s' });
  client.handleChecks('shop', ({ id }) => (id === 'order/1' ? 'commit' : 'unknown'));
  assert.equal(
    (await collect('orders', 2)).map(({ value }) => value),
    ['direct', { n: 1 }],
  );
});

test('a held message and new sends survive the death of each node in turn', async () => {
  await queueWith('failover', [0], { 'lease.ms': '1h' });
  const { started, handler, finish } = blockingHandler();
  const worker = client.work('failover', handler, { concurrency: 9 });
  await untilLength(started, 1);
  for (const nodeId of cluster.nodeIds) {
    cluster.kill(nodeId);
    await Promise.all([client.send('failover', nodeId), cluster.settle()]);
    await untilLength(started, nodeId + 1);
    await cluster.start(nodeId);
    await cluster.settle();
  }
  finish();
  await worker.stop();
  assert.equal(
    started.map(({ value }) => value),
    [0, 1, 2, 3],
  );
  assert.is((await statsOf('failover')).totals['acked'], 4);
});

test.run();
