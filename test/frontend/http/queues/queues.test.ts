/** The /queues routes on three nodes. Every response is checked against the OpenAPI document. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { EitherCluster } from '../../../support/either-cluster.js';
import { checkedCaller } from '../checked-caller.js';

let cluster: EitherCluster;
let http: Awaited<ReturnType<typeof checkedCaller>>;

test.before(async () => {
  cluster = await EitherCluster.start();
  http = await checkedCaller(cluster);
});
test.after(() => cluster.close());

/** The path of `line` is below /queues. */
const below = (line: string) => line.replace(/ |$/, ' /queues');
const call: typeof http.call = (line, ...content) => http.call(below(line), ...content);
const ok: typeof http.ok = (line, ...content) => http.ok(below(line), ...content);

async function queueWith(name: string, messages: object[], configs = {}): Promise<void> {
  await ok('POST', { name, configs });
  if (messages.length > 0) await ok(`POST /${name}/messages`, messages);
}

async function column(line: string, field = 'value'): Promise<unknown[]> {
  return (await ok(line)).messages.map((message: Record<string, unknown>) => message[field]);
}

test('a queue is created, listed, altered and deleted', async () => {
  assert.is((await call('POST', { name: 'admin', partitions: 2 })).status, 201);
  assert.is((await call('POST', { name: 'admin' })).status, 409);
  assert.is((await ok('POST', { name: 'admin', ifNotExists: true })).isCreated, false);
  const listed = { name: 'admin', isQueue: true, partitions: 2, subscriptions: ['admin'] };
  assert.equal(await ok('GET'), [listed]);
  const leaseMs = async () => (await ok('GET /admin')).subscriptions[0].configs['lease.ms'];
  await ok('PATCH /admin', { configs: { 'lease.ms': '2m' } });
  assert.is(await leaseMs(), '120000');
  await ok('PATCH /admin/subscriptions/admin', { configs: { 'lease.ms': null } });
  assert.is(await leaseMs(), '30000');
  await ok('DELETE /admin');
  assert.is((await call('GET /admin')).json.code, 'UNKNOWN_TOPIC');
});

test('text, JSON and bytes round-trip', async () => {
  const long = '😀"\n€'.repeat(20_000);
  const bytes = Buffer.alloc(100_001, 0xff);
  const exact = '{"n": 12345678901234567890}';
  await queueWith('bodies', [
    { value: long },
    { value: '' },
    { value: [1] },
    { value: 'quoted', valueEncoding: 'json' },
    { value: '1},{', headers: { 'Content-Type': 'application/json' } },
    {},
  ]);
  await ok('POST /bodies/messages', bytes, 'image/png');
  await ok('POST /bodies/messages', exact, 'application/json');
  const base64 = bytes.toString('base64');
  const raw = [long, '', '[1]', '"quoted"', '1},{', null, base64, exact];
  assert.equal(await column('GET /bodies/messages?raw=true'), raw);
  assert.match((await call('GET /bodies/messages')).text, `${exact},"valueEncoding":"json"`);
  const parsed = [long, '', [1], 'quoted', '1},{', null, base64, JSON.parse(exact)];
  assert.equal(await column('POST /bodies/receive?max=10'), parsed);
});

test('each receipt of a request is settled by itself, on any node', async () => {
  await queueWith('settle', [{ value: 'a' }, { value: 'b' }, { value: 'c' }]);
  const [a, b, c] = await column('POST /settle/receive?max=3&lease=1h', 'receipt');
  assert.equal(await ok(`POST /settle/ack?receipt=${a}`), { results: ['ok'] });
  const { status, json } = await call('POST /settle/ack', { receipts: [a, b] });
  assert.equal([status, json.results], [409, ['STALE_RECEIPT', 'ok']]);
  await ok('POST /settle/ack', { receipt: b, retry: true });
  assert.is((await call(`POST /bodies/ack?receipt=${c}`)).json.code, 'FOREIGN_RECEIPT');
  await ok(`POST /settle/extend?receipt=${c}&lease=3h`);
  const [untilMs] = await column('GET /settle/messages?state=leased', 'untilMs');
  assert.ok(Number(untilMs) > cluster.clock.now() + 2 * 3_600_000);
  const waiting = column('POST /settle/receive?wait=30s', 'attempt');
  await ok(`POST /settle/release?receipt=${c}`);
  assert.equal(await waiting, [2]);
});

test('attributes schedule, order and identify messages', async () => {
  await queueWith('timed', [{ value: 'low' }, { value: 'high', priority: 9, key: 'é', tag: 't' }]);
  const deliverAt = '2999-01-01T01:00:00+01:00';
  await ok('POST /timed/messages?delay=1h', [{ value: 'hour', id: 7 }, { deliverAt }]);
  const dueTimes = await column('GET /timed/messages?state=scheduled', 'untilMs');
  assert.equal(dueTimes.slice(1), [Date.parse(deliverAt)]);
  assert.equal(await column('POST /timed/receive?max=9'), ['high', 'low']);
  assert.equal(await column('GET /timed/find?key=%C3%A9', 'tag'), ['t']);
  assert.equal(await column('GET /timed/find?key=w6k&keyEncoding=base64'), ['high']);
  assert.is((await ok('DELETE /timed/messages/0/3')).state, 'scheduled');
  assert.equal(await column('GET /timed/messages?state=scheduled'), ['hour']);
  assert.is((await ok('GET /timed/find?id=7')).messages[0].subscriptions[0].state, 'scheduled');
});

test('a rejected message is dead-lettered and redriven', async () => {
  await queueWith('tasks', [{ value: 'bad' }], { 'dead.letter.topic': 'dead' });
  const receipts = await column('POST /tasks/receive', 'receipt');
  await ok('POST /tasks/reject', { receipts, reason: 'no such user' });
  const [{ deadLetter, receipt }] = (await ok('POST /dead/receive?wait=30s')).messages;
  assert.equal([deadLetter.detail, deadLetter.origin.topic], ['no such user', 'tasks']);
  await ok('POST /dead/release', { receipt });
  assert.is((await ok('POST /dead/redrive')).count, 1);
  assert.equal(await column('POST /tasks/receive?wait=30s'), ['bad']);
});

test('a subscription on an ordinary topic is paused, purged and rewound', async () => {
  const body = '{"name":"log","partitions":1}';
  await fetch(`${http.nextUrl()}/topics`, { method: 'POST', body });
  const name = 'a/b é';
  const encoded = encodeURIComponent(name);
  await ok('POST /log/subscriptions', { name });
  await ok('POST /log/messages', '{"value":"a"}\n{"value":"b"}\n', 'application/x-ndjson');
  const receive = () => column(`POST /log/receive?max=9&subscription=${encoded}`);
  await ok('POST /log/pause', { subscription: name });
  assert.equal(await receive(), []);
  await ok('POST /log/resume', { subscription: name });
  assert.equal(await ok('POST /log/purge', { subscription: name }), { count: 2 });
  await ok('POST /log/seek', { subscription: name, offset: 1 });
  assert.equal(await receive(), ['b']);
  await ok('POST /log/seek', { subscription: name, to: '2001-01-01T00:00Z' });
  assert.equal(await receive(), ['a', 'b']);
  await ok(`DELETE /log/subscriptions/${encoded}`);
  assert.is((await call(`GET /log/subscriptions/${encoded}`)).status, 404);
});

test('an abandoned long poll keeps no message', async () => {
  await queueWith('left', []);
  const request = { method: 'POST', signal: AbortSignal.timeout(100) };
  await fetch(`${cluster.urls[0]}/queues/left/receive?wait=30s&lease=1h`, request).catch(String);
  await ok('POST /left/messages', [{ value: 'a' }]);
  assert.equal(await column('POST /left/receive?wait=30s'), ['a']);
});

test('bad input is named, and changes nothing', async () => {
  await queueWith('q', []);
  const cases: [string, unknown, number, RegExp][] = [
    ['POST /q/messages?delay=soon', 1, 400, /delay is "soon"/],
    ['POST /q/messages', [{}, { delay: -1 }], 400, /record 1 .*delay is "-1"/],
    ['POST /q/messages?deliverAt=1900000000', 1, 400, /milliseconds since 1970/],
    ['POST /q/messages?deliverAt=2999-01-01T09:00', 1, 400, /deliverAt/],
    ['POST /q/messages?delay=1s&deliverAt=5', 1, 400, /not both/],
    ['POST /q/messages', [{ priority: 'high' }], 400, /priority.* 0 to 255/],
    ['POST /q/messages', [{ body: 'a' }], 400, /unknown field "body"/],
    ['POST /q/messages', [{ headers: { 'lograft-origin-topic': 'a' } }], 400, /reserved/],
    ['POST /q/messages?id=a', [{}, {}], 400, /its own id/],
    ['POST /q/messages', 'x'.repeat(2 << 20), 413, /max.message.bytes/],
    ['POST /none/messages', 1, 404, /none/],
    ['POST /q/receive?wait=1m', undefined, 400, /wait .* 30000 ms/],
    ['POST /q/receive', { count: 2 }, 400, /unknown field "count"/],
    ['POST /q/receive?max=1', { max: 2 }, 400, /max is in both/],
    ['POST /q/receive?subscription=other', undefined, 404, /other/],
    ['POST /q/ack', undefined, 400, /receipt/],
    ['POST /q/ack?receipt=null', undefined, 400, /not a receipt/],
    ['POST /q/seek?to=5', undefined, 400, /earliest, latest/],
    ['GET /q/find', undefined, 400, /key or id/],
    ['PATCH /q', { configs: { 'filter.sql': 'a = = 1' } }, 400, /at character 5/],
    ['POST /q/subscriptions', { name: '\ud800' }, 400, /name/],
    ['DELETE /q?subscription=other', undefined, 400, /unknown parameter/],
  ];
  for (const [line, body, expected, detail] of cases) {
    const { status, text, json } = await call(line, body);
    assert.is(status, expected, `${line}: ${text}`);
    assert.match(json.detail, detail, `${line}: ${text}`);
  }
  assert.equal(await ok('POST /q/messages', 1), { partition: 0, offset: 0 });
});

test.run();
