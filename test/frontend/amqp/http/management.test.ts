/** The management API, with the requests that autoscalers, probes and frameworks send. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { amqpFixture, closeOf } from '../fixture.js';
import { managementApi } from './api.js';

const amqp = amqpFixture(test, {
  listeners: [{ name: 'kafka' }, { name: 'amqp' }, { name: 'amqpHttp' }],
});
const { call, get, status } = managementApi(amqp);

for (const [name, options] of Object.entries({
  'work/1': {},
  private: { exclusive: true },
})) {
  test(`queue ${name} reports its depth and publish rate`, async () => {
    const path = `/queues/%2F/${encodeURIComponent(name)}`;
    const channel = await amqp.channel(1);
    await channel.assertQueue(name, options);
    const startMs = amqp.cluster.clock.now();
    assert.is((await get(path)).messages, 0);
    for (let i = 0; i < 10; i++) channel.sendToQueue(name, Buffer.from('a'));
    await channel.waitForConfirms();
    await channel.get(name);
    await amqp.cluster.clock.advance(1_000);
    const queue = await get(path);
    assert.equal([queue.messages, queue.messages_ready, queue.messages_unacknowledged], [10, 9, 1]);
    const {
      publish,
      deliver_get,
      publish_details: { rate },
    } = queue.message_stats;
    assert.equal([publish, deliver_get], [10, 1]);
    assert.ok(rate <= 10 && rate + 0.01 >= 10_000 / (amqp.cluster.clock.now() - startMs), rate);
  });
}

test('a delivery limit is lifted by a policy, as NServiceBus does it', async () => {
  assert.match((await get('/overview')).product_version, /^4\.\d+\.\d+$/);
  assert.match(JSON.stringify(await get('/feature-flags')), 'stream_queue');
  await call('PUT /queues/%2F/sales', { durable: true, arguments: { 'x-queue-type': 'quorum' } });
  const path = '/queues/%2F/sales?columns=delivery_limit,policy,effective_policy_definition';
  assert.equal(await get(path), {
    delivery_limit: 20,
    policy: null,
    effective_policy_definition: {},
  });
  const definition = { 'delivery-limit': -1 };
  const policy = { pattern: 'sales', 'apply-to': 'quorum_queues', definition };
  assert.is(await status('PUT /policies/%2F/lift', policy), 201);
  assert.equal(await get(path), {
    delivery_limit: 'unlimited',
    policy: 'lift',
    effective_policy_definition: definition,
  });
});

test('listings filter, sort and page', async () => {
  assert.equal(await get('/queues/%2F?page=1&use_regex=true&name=^WORK.%5Cd&columns=name'), {
    page: 1,
    page_size: 100,
    page_count: 1,
    total_count: 2,
    filtered_count: 1,
    item_count: 1,
    items: [{ name: 'work/1' }],
  });
  const deepest = await get('/queues/?page=1&page_size=1&sort=messages&sort_reverse=true');
  assert.equal([deepest.page_count, deepest.items[0].name], [2, 'work/1']);
});

test('writes and bad requests get their status', async () => {
  const steps: [string, number, unknown?][] = [
    ['PUT /queues/v/q', 404],
    ['PUT /vhosts/v', 201],
    ['PUT /vhosts/v', 204],
    ['PUT /queues/v/q', 201],
    ['PUT /queues/v/q', 204, { durable: 'false', arguments: [] }],
    ['PUT /queues/v/q', 400, { durable: true }],
    ['PUT /queues/v/q', 400, []],
    ['PUT /exchanges/v/e', 201, { type: 'topic' }],
    ['PUT /exchanges/v/f', 400, { type: 'x-none' }],
    ['PUT /policies/v/p', 400, { pattern: '(', definition: { expires: 1 } }],
    ['PUT /policies/v/p', 400, { pattern: '', definition: { unknown: 1 } }],
    ['POST /bindings/v/e/e/q/q', 201, { routing_key: 'a.#' }],
    ['GET /exchanges/v/amq.default/bindings/source', 200],
    ['DELETE /exchanges/v/e?if-unused=true', 400],
    ['DELETE /bindings/v/e/e/q/q/a.%2523', 204],
    ['DELETE /exchanges/v/e?if-unused=true', 204],
    ['GET /queues?page=0', 400],
    ['GET /queues?page=1&use_regex=true&name=(', 400],
    ['DELETE /queues/%2F/work%2F1?if-empty=true', 400],
    ['DELETE /queues/%2F/work%2F1/contents', 204],
    ['DELETE /queues/%2F/work%2F1?if-empty=true', 204],
    ['GET /queues/%2F/work%2F1', 404],
    ['GET /aliveness-test/v', 200],
    ['DELETE /vhosts/v', 204],
    ['GET /aliveness-test/v', 404],
  ];
  for (const [line, expected, body] of steps) assert.is(await status(line, body), expected, line);
});

test("another node's connection is listed and closed", async () => {
  const closed = closeOf(await amqp.connect(2));
  const [{ name, node, user }] = await get('/connections');
  assert.equal([node, user], ['lograft@node-3', 'guest']);
  assert.is(await status(`DELETE /connections/${encodeURIComponent(name)}`), 204);
  assert.is((await closed).code, 320);
  assert.is(await status('DELETE /connections/none'), 404);
});

test('an application keeps its login on an unsecured cluster', async () => {
  assert.is(await status('POST /definitions', { users: [{ name: 'app', password: 'a' }] }), 204);
  await amqp.connect(0, { username: 'app', password: 'a' });
  assert.equal(await get('/connections?columns=user'), [{ user: 'app' }]);
});

test('health checks follow disks and nodes', async () => {
  const check = (name: string) => status(`GET /health/checks/${name}`);
  const reaches = (name: string, expected: number) =>
    amqp.advanceUntil(`${expected} from ${name}`, async () => (await check(name)) === expected);
  assert.equal(await get('/health/checks/alarms'), { status: 'ok' });
  assert.is(await check('protocol-listener/amqp091'), 200);
  assert.is(await check('port-listener/1'), 503);
  await reaches('node-is-quorum-critical', 200);
  amqp.cluster.fillDisk(3);
  await reaches('alarms', 503);
  await reaches('local-alarms', 200);
  assert.is((await get('/nodes/lograft@node-3')).disk_free_alarm, true);
  amqp.cluster.kill(3);
  await reaches('node-is-quorum-critical', 503);
  amqp.cluster.kill(2);
  await reaches('ready-to-serve-clients', 503);
});

test.run();
