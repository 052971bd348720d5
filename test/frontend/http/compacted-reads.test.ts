/** HTTP and the CLI while a log is compacted. One node uses the fast path, the other forwards. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { HTTP_STREAM_AHEAD_BYTES } from '#src/base/limits.js';
import { EitherCluster } from '../../support/either-cluster.js';
import { waitFor } from '../../support/wait-for.js';
import { HttpClient } from './http-client.js';

const NODES = [1, 2];
const PATH = '/topics/t/partitions/0';
const VALUE = 'x'.repeat(1_000_000);
/** More than a paused download can have in flight. */
const LARGE_RECORDS = Math.ceil((2 * HTTP_STREAM_AHEAD_BYTES) / VALUE.length);
/** A connection that Fastify has served does not return to the fast path. */
const FRESH = { connection: 'close' };

let cluster: EitherCluster;
let http: HttpClient;

async function write(...records: object[]): Promise<void> {
  const body = JSON.stringify(records);
  assert.ok((await http.post(1, '/topics/t/records', body, 'application/json')).status < 300);
}

async function read(node: number, query = '') {
  const { json } = await http.ask(node, `${PATH}/records${query}`, { headers: FRESH });
  const records = json['records'] as { key: string; value: string | null }[];
  const pairs = records.map(({ key, value }) => `${key}=${value?.slice(0, 1) ?? null}`);
  return `${pairs.join(' ')} > ${json['nextOffset']}`;
}

function download(node: number, headers: Record<string, string> = {}): Promise<Response> {
  return fetch(http.url(node, `${PATH}/stream`), { headers: { ...FRESH, ...headers } });
}

/** What arrives until the body ends or is cut off. */
async function received({ body }: Response): Promise<Buffer> {
  const chunks: Uint8Array[] = [];
  const sink = new WritableStream<Uint8Array>({ write: (chunk) => void chunks.push(chunk) });
  await Promise.allSettled([body?.pipeTo(sink)]);
  return Buffer.concat(chunks);
}

function compactedTo(page: string) {
  return waitFor(page, async () => (await read(1)) === page, { timeoutMs: 60_000, everyMs: 200 });
}

test.before(async () => {
  const settings = ['num.shards=1', 'log.cleaner.backoff.ms=100'];
  cluster = await EitherCluster.start({ nodes: 2, settings });
  http = new HttpClient(cluster);
  await cluster.mustRun(['topic', 'create', 't', '-p', '1', '-r', '1']);
});
test.after(() => cluster.close());

test('compaction cuts off a running download instead of splicing it', async () => {
  await write({ key: 'a', value: '1' }, { key: 'b', value: '2' }, { key: 'c', value: '3' });
  for (let i = 0; i < LARGE_RECORDS; i++) await write({ key: 'a', value: VALUE });
  await write({ key: 'a', value: '4' }, { key: 'c', value: null });
  const original = await received(await download(1));
  const paused = await Promise.all(NODES.map((node) => download(node)));
  await cluster.mustRun(
    'topic alter t -c cleanup.policy=compact -c max.compaction.lag.ms=200'.split(' '),
  );
  await compactedTo(`b=2 a=4 c=null > ${LARGE_RECORDS + 5}`);
  for (const response of paused) {
    const bytes = await received(response);
    assert.ok(bytes.equals(original.subarray(0, bytes.length)));
    const ifRange = response.headers.get('etag') ?? '';
    assert.is((await download(1, { range: 'bytes=9-', 'if-range': ifRange })).status, 200);
  }
});

test('readers cross gaps and sparse batches, and show tombstones', async () => {
  for (const node of NODES) {
    assert.is(await read(node, '?max=1'), 'b=2 > 3');
    assert.is(await read(node, '?offset=2&max=1'), `a=4 > ${LARGE_RECORDS + 4}`);
    assert.is(await read(node, '?offset=9'), `a=4 c=null > ${LARGE_RECORDS + 5}`);
  }
  const { stdout } = await cluster.mustRun(['consume', 't', '-e', '-Z', '-f', '%k=%v ']);
  assert.is(stdout, 'b=2 a=4 c=NULL ');
});

test('a compacted stream resumes only with its ETag', async () => {
  const first = await download(1);
  const whole = await received(first);
  const headers = { range: 'bytes=9-', 'if-range': first.headers.get('etag') ?? '' };
  for (const node of NODES) {
    assert.is((await download(node, { range: 'bytes=9-' })).status, 428);
    assert.equal(await received(await download(node, headers)), whole.subarray(9));
  }
});

test('readers reach the end behind a last batch that has lost all its records', async () => {
  await cluster.mustRun('topic alter t -c delete.retention.ms=1'.split(' '));
  await cluster.mustRun('produce t -K = -Z -z gzip'.split(' '), { input: 'a=\n' });
  const end = LARGE_RECORDS + 6;
  await compactedTo(`b=2 > ${end}`);
  for (const node of NODES) assert.is(await read(node, '?offset=3'), ` > ${end}`);
  assert.equal(await cluster.consumed('t'), ['2']);
});

test.run();
