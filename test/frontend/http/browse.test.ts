/** Topic summaries, configs and record searches, on an in-process cluster. */
import kafkajs, { type Producer } from 'kafkajs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type {
  RecordPreview,
  SearchRequest,
  SearchStep,
  TopicConfigs,
  TopicDetail,
  TopicSummaries,
} from '#src/frontend/http/handlers/browse/browse-types.js';
import { EitherCluster } from '../../support/either-cluster.js';
import { waitFor } from '../../support/wait-for.js';
import { type Document, responseChecker } from './response-schemas.js';

const T0 = Date.now();

let cluster: EitherCluster;
let producer: Producer;
let kafka: kafkajs.Kafka;

async function ask(line: string, body?: unknown) {
  const [method = '', path] = line.split(' ');
  const response = await fetch(`${cluster.urls[0]}${path}`, {
    method,
    headers: { 'content-type': 'application/json' },
    body: body === undefined ? null : JSON.stringify(body),
  });
  const { status, headers } = response;
  const text = await response.text();
  const type = headers.get('content-type')?.split(';')[0] ?? '';
  return { status, headers, type, text, json: type.includes('json') ? JSON.parse(text) : {} };
}

async function must<T>(line: string, body?: unknown): Promise<T> {
  const { status, text, json } = await ask(line, body);
  assert.ok(status < 300, text);
  return json as T;
}

async function create(name: string, partitions: number, configs = {}): Promise<void> {
  await must('POST /topics', { name, partitions, configs });
  await cluster.settle();
}

const write = (topic: string, records: object[]) => must(`POST /topics/${topic}/records`, records);
const step = (topic: string, request: SearchRequest) =>
  must<SearchStep>(`POST /topics/${topic}/search`, request);

async function steps(topic: string, request: SearchRequest): Promise<SearchStep[]> {
  const all = [await step(topic, request)];
  for (let last = all[0] as SearchStep; !last.isDone; all.push(last)) {
    last = await step(topic, { ...request, cursor: last.cursor });
  }
  return all;
}

async function find(topic: string, request: SearchRequest = {}): Promise<RecordPreview[]> {
  return (await steps(topic, request)).flatMap(({ records }) => records);
}

async function values(topic: string, request: SearchRequest = {}): Promise<(string | null)[]> {
  return (await find(topic, request)).map(({ value }) => value);
}

const range = (start: number, end: number) =>
  Array.from({ length: end - start }, (_, i) => `v${start + i}`);

test.before(async () => {
  cluster = await EitherCluster.start({ settings: ['log.cleaner.backoff.ms=1000'] });
  const retry = { initialRetryTime: 20, maxRetryTime: 200, retries: 50 };
  kafka = new kafkajs.Kafka({ brokers: cluster.brokers, logLevel: 0, retry });
  producer = kafka.producer({ createPartitioner: kafkajs.Partitioners.DefaultPartitioner });
  await producer.connect();
  await create('mixed', 4);
  // Partition 3 stays empty. Every other request is compressed.
  for (let start = 0; start < 120; start += 20) {
    const messages = range(start, start + 20).map((value, at) => {
      const i = start + at;
      const timestamp = String(T0 + i);
      return { key: `k${i % 10}`, value, partition: i % 3, timestamp, headers: { n: String(i) } };
    });
    await producer.send({ topic: 'mixed', messages, compression: start % 40 === 0 ? 1 : 0 });
  }
});
test.after(async () => {
  await producer.disconnect();
  await cluster.close();
});

test('pages merge all partitions by time, in both directions', async () => {
  for (const limit of [7, 500]) {
    assert.equal(await values('mixed', { limit }), range(0, 120).reverse());
    assert.equal(await values('mixed', { limit, direction: 'forward' }), range(0, 120));
  }
  const pages = await steps('mixed', { limit: 50 });
  let left = 120;
  for (const page of pages) {
    left -= page.scannedOffsets;
    assert.is(page.remainingOffsets, left);
  }
  // A step that reaches its time limit returns a shorter page.
  const [first, second] = pages.filter(({ records }) => records.length > 0);
  const back = { cursor: second?.startCursor ?? '', direction: 'forward' } as const;
  assert.equal(await values('mixed', back), range(120 - (first?.records.length ?? 0), 120));
});

test('a search starts at an offset or a time, also inside a compressed batch', async () => {
  const forward = { direction: 'forward' } as const;
  assert.equal(await values('mixed', { ...forward, partition: 1, offset: 38 }), ['v115', 'v118']);
  assert.equal(await values('mixed', { partition: 1, offset: 2 }), ['v4', 'v1']);
  assert.equal(await values('mixed', { ...forward, offset: 1e9 }), []);
  assert.equal(await values('mixed', { ...forward, time: T0 + 91 }), range(91, 120));
  const time = new Date(T0 + 11).toISOString();
  assert.equal(await values('mixed', { time }), range(0, 11).reverse());
});

test('key, text and header conditions combine', async () => {
  assert.is((await find('mixed', { key: 'k3', limit: 5 })).length, 12);
  assert.equal(await values('mixed', { key: 'k' }), []);
  assert.equal(await values('mixed', { contains: 'v11', filter: 'n < 112' }), [
    'v111',
    'v110',
    'v11',
  ]);
  assert.equal(await values('mixed', { contains: 'k7', filter: 'n > 100' }), ['v117', 'v107']);
});

test('a tail returns what was written since its cursor, including new partitions', async () => {
  await create('tail', 1);
  await write('tail', [{ value: 'old' }]);
  const until = (await step('tail', {})).startCursor;
  assert.equal(await values('tail', { until }), []);
  await must('PATCH /topics/tail/partitions', { partitions: 2 });
  await cluster.settle();
  await write(
    'tail',
    [0, 1].map((partition) => ({ value: `p${partition}`, partition })),
  );
  assert.equal((await values('tail', { until })).sort(), ['p0', 'p1']);
});

test('large, binary and null fields are truncated, searched and downloaded', async () => {
  await create('large', 1, { 'max.message.bytes': 8 << 20 });
  // The needle crosses a slice boundary, in a compressed record that is larger than a page.
  const value = `${'€'.repeat(5_461)}needle${'x'.repeat(5 << 20)}end`;
  const headers = { wide: 'h'.repeat(2_000), next: '1' };
  await producer.send({ topic: 'large', messages: [{ value, headers }], compression: 1 });
  await write('large', [{ key: '/wA=', keyEncoding: 'base64' }, { value: '' }]);
  const [empty, tombstone, large] = await find('large');
  assert.equal([empty?.key, empty?.value, empty?.isTruncated], [null, '', false]);
  assert.equal(
    [tombstone?.key, tombstone?.keyEncoding, tombstone?.value],
    ['/wA=', 'base64', null],
  );
  assert.is(large?.value, '€'.repeat(341));
  assert.is(large?.valueBytes, Buffer.byteLength(value));
  assert.equal([large?.headers.length, large?.headerCount, large?.isTruncated], [1, 2, true]);
  assert.is((await find('large', { contains: 'needle', filter: 'next = 1' })).length, 1);
  assert.is((await find('large', { contains: 'endless' })).length, 0);
  assert.is((await find('large', { key: '/wA=', keyEncoding: 'base64' }))[0]?.offset, 1);
  const path = 'GET /topics/large/partitions/0/records';
  assert.is((await must<RecordPreview>(`${path}/0`)).headers.length, 2);
  const download = await ask(`${path}/0/value`);
  assert.ok(download.text === value);
  assert.is(download.headers.get('content-disposition'), 'attachment');
  assert.is((await ask(`${path}/3`)).json.code, 'UNKNOWN_RECORD');
});

test('a search through more than one step may read reports its progress', async () => {
  await create('long', 1);
  const messages = Array.from({ length: 100 }, () => ({ value: 'x'.repeat(60_000) }));
  await write('long', [{ value: 'needle' }]);
  for (let i = 0; i < 5; i++) await producer.send({ topic: 'long', messages, compression: 1 });
  const all = await steps('long', { contains: 'needle' });
  assert.ok(all.length > 1 && (all[0]?.remainingOffsets ?? 0) > 0);
  assert.equal(
    all.flatMap(({ records }) => records.map(({ offset }) => offset)),
    [0],
  );
});

test('aborted and open transactions show only with read_uncommitted', async () => {
  await create('txn', 1);
  const writer = kafka.producer({ transactionalId: 't', maxInFlightRequests: 1, idempotent: true });
  await writer.connect();
  for (const value of ['commit', 'abort', 'commit', 'open'] as const) {
    const transaction = await writer.transaction();
    await transaction.send({ topic: 'txn', messages: [{ value }] });
    if (value !== 'open') await transaction[value]();
  }
  await writer.disconnect();
  assert.equal(await values('txn', { limit: 1 }), ['commit', 'commit']);
  const all = await values('txn', { isolation: 'read_uncommitted', direction: 'forward' });
  assert.equal(all, ['commit', 'abort', 'commit', 'open']);
});

test('a search crosses the gaps of a compacted log, and survives trimming', async () => {
  await create('table', 1, { 'cleanup.policy': 'compact,delete', 'max.compaction.lag.ms': 1_000 });
  await write('table', [{ key: 'first', value: 'first' }]);
  for (let i = 0; i < 5; i++)
    await write(
      'table',
      range(0, 200).map((value) => ({ key: 'k', value })),
    );
  await waitFor('compaction', async () => {
    await cluster.clock.advance(2_000);
    return (await find('table', { limit: 500 })).length === 2;
  });
  assert.equal(await values('table', { limit: 1 }), ['v199', 'first']);
  assert.equal(await values('table', { limit: 1, direction: 'forward' }), ['first', 'v199']);

  await create('trimmed', 1);
  await write(
    'trimmed',
    range(0, 10).map((value) => ({ value })),
  );
  const { cursor } = await step('trimmed', { limit: 2 });
  const admin = kafka.admin();
  await admin.fetchTopicOffsets('trimmed');
  await admin.deleteTopicRecords({ topic: 'trimmed', partitions: [{ partition: 0, offset: '6' }] });
  await admin.disconnect();
  assert.equal(await values('trimmed', { cursor }), ['v7', 'v6']);
});

test('invalid searches name the cause', async () => {
  const { cursor } = await step('tail', {});
  const cases: [object, number, RegExp][] = [
    [{ cursor: 'x' }, 400, /cursor/],
    [{ cursor }, 409, /another topic/],
    [{ filter: 'n >' }, 400, /character/],
    [{ time: 'noon' }, 400, /time/],
    [{ time: T0, offset: 1 }, 400, /not both/],
    [{ key: '*', keyEncoding: 'base64' }, 400, /base64/],
    [{ partition: 4 }, 404, /partitions 0 to 3/],
    [{ limit: 501 }, 400, /limit/],
  ];
  for (const [body, status, detail] of cases) {
    const found = await ask('POST /topics/mixed/search', body);
    assert.is(found.status, status, found.text);
    assert.match(found.json.detail, detail);
  }
});

test('configs change together, and reset to their defaults', async () => {
  const retention = async () => {
    const { configs } = await must<TopicConfigs>('GET /topics/tail/configs');
    const { value, source, defaultValue } = configs.find((c) => c.name === 'retention.ms') ?? {};
    return [value, source, defaultValue];
  };
  const change = (configs: object) => ask('PATCH /topics/tail/configs', { configs });
  const before = await retention();
  assert.is((await change({ 'retention.ms': 3_600_000, nonsense: 1 })).json.code, 'INVALID_CONFIG');
  assert.equal(await retention(), before);
  await must('PATCH /topics/tail/configs', { configs: { 'retention.ms': 3_600_000 } });
  assert.equal(await retention(), ['3600000', 'DYNAMIC_TOPIC_CONFIG', before[0]]);
  await change({ 'retention.ms': null });
  assert.equal(await retention(), before);
  const shrunk = await ask('PATCH /topics/tail/partitions', { partitions: 1 });
  assert.is(shrunk.json.code, 'INVALID_PARTITIONS');
});

test('responses conform to the OpenAPI document', async () => {
  const mustFit = responseChecker(await must<Document>('GET /openapi.json'));
  const record = '/topics/{topic}/partitions/{partition}/records/{offset}';
  for (const path of [
    '/topic-summaries',
    '/topics/{topic}/summary',
    '/topics/{topic}/configs',
    record,
  ]) {
    const found = await ask(`GET ${path.replace('{topic}', 'mixed').replaceAll(/\{\w+\}/g, '0')}`);
    assert.is(found.status, 200);
    mustFit('get', path, found);
  }
  mustFit('post', '/topics/{topic}/search', await ask('POST /topics/large/search', {}));
});

test('summaries are paged and searched, and show the partitions of a lost node', async () => {
  const list = (query: string) => must<TopicSummaries>(`GET /topic-summaries?${query}`);
  const page = await list('search=L&offset=1&limit=2');
  assert.equal([page.total, page.topics.map(({ name }) => name)], [4, ['long', 'table']]);
  assert.is((await list('search=__')).total, 0);
  assert.ok((await list('search=__&internal=true')).total > 0);
  const { topic, partitions } = await must<TopicDetail>('GET /topics/mixed/summary?offset=2');
  assert.equal([topic.records, partitions.map((p) => p.highWatermark)], [120, [40, 0]]);

  await must('POST /topics', { name: 'single', partitions: 3, replicationFactor: 1 });
  await write(
    'single',
    [0, 1, 2].map((partition) => ({ value: 'v', partition })),
  );
  await cluster.kill(3);
  await waitFor('the node to be fenced', async () => {
    await cluster.clock.advance(2_000);
    return (await list('search=single&unhealthy=true')).topics[0]?.offlinePartitions === 1;
  });
  const lost = await must<TopicDetail>('GET /topics/single/summary?unhealthy=true');
  assert.equal(
    [lost.total, lost.topic.records, lost.partitions[0]?.highWatermark],
    [1, null, null],
  );
  const found = await steps('single', {});
  assert.is(found.flatMap(({ records }) => records).length, 2);
  assert.equal(
    found.flatMap((s) => s.unavailablePartitions),
    [lost.partitions[0]?.partition],
  );
});

test.run();
