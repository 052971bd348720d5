/**
 * HTTP and the CLI on a log that kafkajs wrote in transactions. The leader's node uses the fast
 * path, and the other node forwards.
 */
import kafkajs, { type Producer, type Transaction } from 'kafkajs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { BatchReport } from '#src/log/scrub/verify.js';
import { recordPages } from '#src/service/record-pages.js';
import { EitherCluster, processTest } from '../../support/either-cluster.js';
import { waitFor } from '../../support/wait-for.js';
import { HttpClient } from './http-client.js';

const NODES = [1, 2];
const PATH = '/topics/t/partitions/0';
const V2 = 'application/vnd.kafka.v2+json';

let cluster: EitherCluster;
let http: HttpClient;
let producer: Producer;
let open: Transaction;

async function begin(...values: string[]): Promise<Transaction> {
  const transaction = await producer.transaction();
  for (const value of values) await transaction.send({ topic: 't', messages: [{ value }] });
  return transaction;
}

function sendOffset(transaction: Transaction, consumerGroupId: string, offset: number) {
  const partitions = [{ partition: 0, offset: String(offset) }];
  return transaction.sendOffsets({ consumerGroupId, topics: [{ topic: 't', partitions }] });
}

function offsetsOf(records: unknown): number[] {
  return (records as { offset: number }[]).map(({ offset }) => offset);
}

/** On a connection of its own, because one that Fastify has served stays there. */
async function read(node: number, query: string): Promise<[number[], unknown]> {
  const { json } = await http.ask(node, `${PATH}/records?${query}`, {
    headers: { connection: 'close' },
  });
  return [offsetsOf(json['records']), json['nextOffset']];
}

async function consume(...args: string[]): Promise<string> {
  return (await cluster.mustRun(['consume', 't', '-e', '-f', '%o ', ...args])).stdout.trim();
}

/** Returns a function that polls the new instance. */
async function restConsumer(group: string, options: object = {}) {
  const body = JSON.stringify({ name: 'c', 'auto.offset.reset': 'earliest', ...options });
  await http.post(1, `/consumers/${group}`, body, V2);
  const base = `/consumers/${group}/instances/c`;
  await http.post(1, `${base}/assignments`, '{"partitions":[{"topic":"t","partition":0}]}', V2);
  return async (ms: number) => offsetsOf((await http.ask(1, `${base}/records?timeout=${ms}`)).json);
}

/** Offsets 0 and 6 are committed, 2 to 4 are aborted and span several fetches, and 8 is open. */
test.before(async () => {
  cluster = await EitherCluster.start({ nodes: 2, settings: ['num.shards=1'] });
  http = new HttpClient(cluster);
  await cluster.mustRun(['topic', 'create', 't', '-p', '1', '-r', '1']);
  assert.equal(await cluster.json(['txn', 'list']), []);
  const kafka = new kafkajs.Kafka({
    brokers: cluster.brokers,
    logLevel: kafkajs.logLevel.NOTHING,
    retry: { initialRetryTime: 20, retries: 12 },
  });
  producer = kafka.producer({
    transactionalId: 'x',
    idempotent: true,
    transactionTimeout: 600_000,
  });
  await producer.connect();
  await (await begin('a')).commit();
  const large = 'x'.repeat(700_000);
  await (await begin(large, large, large)).abort();
  await (await begin('b')).commit();
  open = await begin('c');
});
test.after(async () => {
  await producer.disconnect();
  await cluster.close();
});

test('a read skips markers and aborted records, and stops at the last stable offset', async () => {
  for (const node of NODES) {
    assert.equal(await read(node, 'offset=1'), [[6], 8]);
    assert.equal(await read(node, 'offset=3&max=1'), [[6], 7]);
    assert.equal(await read(node, 'offset=7'), [[], 8]);
    assert.equal(await read(node, 'offset=latest&wait=20'), [[], 8]);
    assert.equal(await read(node, 'offset=4&isolation=read_uncommitted'), [[4, 6, 8], 9]);
    assert.equal(await read(node, 'offset=latest&isolation=read_uncommitted'), [[], 9]);
    const { headers } = await http.ask(node, `${PATH}/records?offset=9`);
    assert.is(headers.get('lograft-last-stable-offset'), '8');
    const { status, json } = await http.ask(node, `${PATH}/records?isolation=serializable`);
    assert.is(status, 400);
    assert.match(String(json['detail']), 'read_uncommitted');
  }
});

test('a raw stream is as stored, unless it is read_committed', async () => {
  const download = async (query: string) => {
    const response = await fetch(http.url(1, `${PATH}/stream${query}`));
    const page = await recordPages(Buffer.from(await response.arrayBuffer()), 0, 100).next();
    return [offsetsOf(page.value?.records), response.headers.has('etag')];
  };
  assert.equal(await download(''), [[0, 2, 3, 4, 6, 8], true]);
  assert.equal(await download('?isolation=read_committed'), [[0, 6], false]);
});

test('consume -e ends before an open transaction', async () => {
  assert.is(await consume(), '0 6');
  assert.is(await consume('--isolation', 'read_uncommitted'), '0 2 3 4 6 8');
});

test('txn shows an open transaction, and does not abort it in one partition alone', async () => {
  type Row = Record<string, unknown>;
  const [listed] = await cluster.json<Row[]>(['txn', 'list']);
  assert.equal([listed?.['transactionalId'], listed?.['state']], ['x', 'Ongoing']);
  assert.match((await cluster.mustRun(['txn', 'describe', 'x'])).stdout, /^x: Ongoing.*\nt +0\n/s);
  assert.match(
    (await cluster.mustRun(['txn', 'list', '--topic', 't'])).stdout,
    /0 +8 +\d+ +open +x/,
  );
  const refused = await cluster.run('txn abort --topic t -p 0 --start-offset 8'.split(' '));
  assert.match(refused.stderr, 'is not hanging');
  assert.match((await cluster.run(['txn', 'abort', 'y'])).stderr, 'there is no transactional id y');
});

test('the commit wakes waiting readers and releases the offsets of the transaction', async () => {
  await sendOffset(open, 'g', 6);
  const poll = await restConsumer('g');
  assert.equal(await poll(50), [], 'the offset is unstable');
  const dirty = await restConsumer('h', { 'isolation.level': 'read_uncommitted' });
  assert.equal(await dirty(10_000), [0, 2]);
  const events = await http.events(2, `${PATH}/events?offset=1`, AbortSignal.timeout(60_000));
  assert.is((await events.next()).value?.id, 6);
  const waiting = Promise.all(NODES.map((node) => read(node, 'offset=8&wait=20000')));
  await open.commit();
  for (const page of await waiting) assert.equal(page, [[8], 10]);
  assert.is((await events.next()).value?.id, 8);
  await events.return();
  assert.equal(await poll(10_000), [6, 8]);
});

test('txn abort fences the producer and discards its offsets', async () => {
  const zombie = await begin('d');
  await sendOffset(zombie, 'k', 0);
  await cluster.mustRun(['txn', 'abort', 'x']);
  assert.instance(await zombie.commit().catch((error: unknown) => error), Error);
  await waitFor('the marker', async () => (await read(1, 'offset=10'))[1] === 12);
  assert.is(await consume('-g', 'k', '-o', '9'), '');
  assert.is((await cluster.json<{ lag: number }>(['group', 'describe', 'k'])).lag, 0);
});

processTest('log dump names markers, and does not list them as records', async () => {
  const { contents } = await cluster.json<{ contents: BatchReport[] }>([
    'log',
    'dump',
    cluster.processes.dataDir,
    '--records',
  ]);
  const markers = contents.filter(({ marker }) => marker !== undefined);
  assert.equal([...new Set(markers.map(({ marker }) => marker))].sort(), ['abort', 'commit']);
  assert.equal(
    markers.flatMap(({ records }) => records),
    [],
  );
});

test.run();
