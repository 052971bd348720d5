/**
 * Message traces on three nodes, through HTTP. Responses are checked against the OpenAPI document.
 * time limit: 300 s
 */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { Trace, TracedMessage } from '#src/base/trace-types.js';
import { startCluster } from '#src/testing/start-cluster.js';
import { responseChecker } from '../../frontend/http/response-schemas.js';
import { waitFor } from '../../support/wait-for.js';

const MARKUP = '<img src=x onerror=alert(1)>/é';
const cluster = await startCluster();
const checkResponse = responseChecker(
  await (await fetch(`${cluster.urls[0]}/openapi.json`)).json(),
);
let url = cluster.urls[0];

test.after(() => cluster.close());

async function call(line: string, body?: unknown) {
  const [method, path] = line.split(' ') as [string, string];
  const headers = {
    'user-agent': 'worker/1',
    ...(body !== undefined && { 'content-type': 'application/json' }),
  };
  const response = await fetch(`${url}${path}`, { method, headers, body: JSON.stringify(body) });
  const text = await response.text();
  return { status: response.status, text, json: text === '' ? null : JSON.parse(text) };
}

async function ok(line: string, body?: unknown) {
  const { status, text, json } = await call(line, body);
  assert.ok(status < 300, `${line}: ${text}`);
  return json;
}

async function queueWith(name: string, messages: object[], configs = {}): Promise<void> {
  await ok('POST /queues', { name, configs: { 'trace.enable': 'true', ...configs } });
  await ok(`POST /queues/${name}/messages`, messages);
}

/** Receives one message, and settles it unless `action` is null. */
async function consume(queue: string, action: string | null, options = {}): Promise<void> {
  const [{ receipt }] = (await ok(`POST /queues/${queue}/receive?wait=20s`)).messages;
  if (action !== null) await ok(`POST /queues/${queue}/${action}`, { receipt, ...options });
}

async function trace(topic: string, query: string): Promise<Trace> {
  const path = `/queues/${topic}/trace`;
  const json = await ok(`GET ${path}?${query}`);
  checkResponse('GET', path, { status: 200, type: 'application/json', json });
  return json;
}

function summary({ subscriptions }: TracedMessage): string {
  const events = subscriptions.flatMap((subscription) => subscription.events);
  return events.map(({ kind, attempt, reason }) => `${kind} ${reason ?? attempt}`).join(', ');
}

/** Waits until the matching messages have exactly these events. */
async function expectEvents(topic: string, query: string, ...expected: string[]) {
  let messages: readonly TracedMessage[] = [];
  await waitFor(`the trace of ${query}`, async () => {
    ({ messages } = await trace(topic, query));
    return messages.map(summary).join('|') === expected.join('|');
  }).catch(() => assert.equal(messages.map(summary), expected));
  return messages as [TracedMessage, ...TracedMessage[]];
}

async function histories(): Promise<{ name: string }[]> {
  const { topics } = await ok('GET /cluster');
  return topics.filter(({ name }: { name: string }) => name.startsWith('__trace~'));
}

test('a trace follows a message through retries, dead-lettering and a redrive', async () => {
  await ok('POST /queues', { name: 'dead', configs: { 'trace.enable': 'true' } });
  const configs = { 'dead.letter.topic': 'dead', 'delivery.limit': '2' };
  await queueWith('jobs', [{ value: 'a', id: MARKUP, key: 'k' }], configs);
  await consume('jobs', 'release', { reason: MARKUP, delay: 10 });
  await consume('jobs', null);
  await cluster.clock.advance(31_000);
  const byId = `id=${encodeURIComponent(MARKUP)}`;
  const failed = 'delivered 1, released 1, delivered 2, timed-out 2, dead-lettered exhausted';
  await expectEvents('jobs', byId, failed);
  await ok('POST /queues/dead/redrive');
  await consume('jobs', 'ack');

  const [first, second] = await expectEvents('jobs', 'key=k', failed, 'delivered 1, acked 1');
  const [delivered, released, , timedOut, moved] = first.subscriptions[0]?.events ?? [];
  assert.is(delivered?.consumer?.name, 'worker/1');
  assert.is(delivered?.consumer?.protocol, 'http');
  assert.match(delivered?.consumer?.address ?? '', /^127\.0\.0\.1:\d+$/);
  assert.equal([released?.detail, released?.consumer], [MARKUP, delivered?.consumer]);
  assert.is(timedOut?.consumer?.name, 'worker/1');
  assert.equal(moved?.targets, ['dead']);
  const origin = { topic: 'jobs', partition: 0, offset: 0 };
  assert.equal(second?.origin, { ...origin, isDeadLetter: false });
  const [letter] = await expectEvents('dead', byId, 'redriven 0');
  assert.equal(letter.origin, { ...origin, isDeadLetter: true });
  assert.equal(letter.subscriptions[0]?.events[0]?.targets, ['jobs']);
});

test('a trace outlives its message, but not its own retention', async () => {
  const key = 'k'.repeat(5_000);
  const id = 'i'.repeat(256);
  const messages = [{ value: 'a', key, id }, { value: 'b', key: `${key}2` }, { value: 'c' }];
  await ok('POST /queues', { name: 'kept' });
  await ok('POST /queues/kept/messages', messages);
  assert.is((await trace('kept', `id=${id}`)).isEnabled, false);
  await ok('PATCH /queues/kept', {
    configs: { 'trace.enable': 'true', 'trace.retention.ms': '10m' },
  });
  for (const _ of messages) await consume('kept', 'ack');
  await waitFor('the trim', async () => {
    await cluster.clock.advance(20_000);
    return (await ok('GET /queues/kept/find?id=' + id)).messages.length === 0;
  });
  for (const query of [`key=${key}`, `id=${id}`, 'offset=2']) {
    const [message] = await expectEvents('kept', query, 'delivered 1, acked 1');
    assert.equal([message.isInLog, typeof message.timestamp], [false, 'number']);
  }
  await cluster.clock.advance(11 * 60_000);
  await expectEvents('kept', `id=${id}`);
  await expectEvents('kept', 'offset=2');
});

test('each way of losing a message is traced, for that message only', async () => {
  const attributes = [
    { priority: 1 },
    { delay: '1h' },
    { delay: '1h' },
    {},
    { ttl: 1, priority: 2 },
    {},
  ];
  await queueWith(
    'lost',
    attributes.map((each) => ({ value: '', key: 'k', ...each })),
  );
  await cluster.clock.advance(10);
  await consume('lost', 'reject', { reason: 'no' });
  await consume('lost', 'ack');
  await ok('DELETE /queues/lost/messages/0/1');
  await ok('POST /queues/lost/purge');
  await expectEvents(
    'lost',
    'key=k',
    'delivered 1, rejected 1, dropped rejected',
    'dropped cancelled',
    'dropped purged',
    'delivered 1, acked 1',
    'expired 0, dropped expired',
    'dropped purged',
  );
  await ok('POST /queues/lost/seek', { offset: 3 });
  await ok('POST /queues/lost/seek', { offset: 4 });
  await expectEvents('lost', 'offset=3', 'delivered 1, acked 1, rewound 0, dropped seek');
});

test('a frequent key yields its newest messages, and a history has a size limit', async () => {
  const messages = Array.from({ length: 5_000 }, () => ({ value: '', key: 'h'.repeat(250) }));
  await queueWith('hot', [{ value: '', id: 'first' }], { 'trace.retention.bytes': '1MiB' });
  await consume('hot', 'ack');
  await expectEvents('hot', 'id=first', 'delivered 1, acked 1');
  for (const _ of [1, 2]) await ok('POST /queues/hot/messages', messages);
  const { isComplete, messages: found } = await trace('hot', `key=${messages[0]?.key}&max=2`);
  assert.equal([isComplete, ...found.map(({ offset }) => offset)], [false, 9_999, 10_000]);
  await expectEvents('hot', 'id=first', '');
});

test('a history is deleted with its topic, or when tracing is turned off', async () => {
  const before = (await histories()).length;
  await queueWith('again', [{ value: 'a', id: 'old' }]);
  await consume('again', 'ack');
  await expectEvents('again', 'id=old', 'delivered 1, acked 1');
  await ok('DELETE /queues/again');
  await queueWith('again', [{ value: 'b', id: 'new' }]);
  await expectEvents('again', 'id=old');
  await expectEvents('again', 'offset=0', '');
  assert.is((await histories()).length, before + 1);
  await ok('PATCH /queues/again', { configs: { 'trace.enable': 'false' } });
  assert.is((await histories()).length, before);
});

test('clients cannot write, create or delete a history, and bad queries are refused', async () => {
  const name = (await histories())[0]?.name;
  const refused: [string, unknown?][] = [
    [`POST /topics/${name}/records`, { value: 'forged' }],
    [`POST /queues/${name}/messages`, { value: 'forged' }],
    [`DELETE /topics/${name}`],
    ['POST /topics', { topic_name: `__trace~${'A'.repeat(22)}` }],
    ['POST /queues', { name: 'small', configs: { 'trace.retention.bytes': '5' } }],
    ['GET /queues/jobs/trace'],
    ['GET /queues/jobs/trace?key=a&id=b'],
    ['GET /queues/jobs/trace?key=a&partition=0'],
    ['GET /queues/jobs/trace?key=a&max=101'],
  ];
  for (const request of refused) assert.is((await call(...request)).status, 400, request[0]);
  assert.is((await call('GET /queues/none/trace?key=a')).status, 404);
  assert.is((await call('GET /queues/jobs/trace?offset=0&partition=1')).status, 404);
});

test('a trace continues without repeats as each node is killed in turn', async () => {
  await queueWith('moving', [{ value: 'a', id: 'm' }]);
  const expected: string[] = [];
  for (const node of [1, 2, 3]) {
    await consume('moving', 'release');
    expected.push(`delivered ${node}, released ${node}`);
    await expectEvents('moving', 'id=m', expected.join(', '));
    cluster.kill(node);
    url = cluster.urls[node % 3];
    await cluster.settle();
    await cluster.start(node);
  }
  await consume('moving', 'ack');
  await expectEvents('moving', 'id=m', [...expected, 'delivered 4, acked 4'].join(', '));
  const metrics = await (await fetch(`${url}/metrics`)).text();
  assert.match(metrics, /^lograft_trace_events_total\{.*result="lost".*\} 0$/m);
});

test.run();
