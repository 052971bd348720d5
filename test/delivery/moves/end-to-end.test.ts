/** Dead letters, redrive and half messages over HTTP, on an in-process cluster. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { HALF_MESSAGES_TOPIC } from '#src/base/partition-key.js';
import { partitionFor } from '#src/coordinator/partition-for.js';
import type { TestCluster } from '#src/testing/public-types.js';
import { startCluster } from '#src/testing/start-cluster.js';
import { Exposition } from '../../support/exposition.js';
import { waitFor } from '../../support/wait-for.js';

const HALF = '/producer-groups/shop/half-messages';
let cluster: TestCluster;
let via = 1;

test.before(async () => {
  // The requests are not retried, so leadership must move only when a test says so.
  cluster = await startCluster({ settings: { 'auto.leader.rebalance.enable': false } });
});
test.after(() => cluster.close());

async function call(line: string, given?: string | object) {
  const [method = '', path] = line.split(' ');
  const isJson = typeof given === 'object';
  const headers = {
    connection: 'close',
    'content-type': isJson ? 'application/json' : 'text/plain',
  };
  const body = isJson ? JSON.stringify(given) : (given ?? null);
  const response = await fetch(`${cluster.urls[via - 1]}${path}`, { method, headers, body });
  return { ...JSON.parse((await response.text()) || '{}'), status: response.status };
}

async function must(line: string, given?: string | object) {
  const result = await call(line, given);
  assert.ok(result.status < 300, `${line}: ${result.detail}`);
  return result;
}

async function receive(queue: string, count: number) {
  const messages = [];
  while (messages.length < count) {
    const next = await must(`POST /queues/${queue}/receive?max=1000&wait=20s&lease=1h`);
    assert.ok(next.messages.length > 0, `${queue} has only ${messages.length} messages`);
    messages.push(...next.messages);
  }
  assert.is(messages.length, count);
  return messages;
}

async function settle(queue: string, count: number, action = 'reject?reason=bad') {
  const receipts = (await receive(queue, count)).map(({ receipt }) => receipt);
  await must(`POST /queues/${queue}/${action}`, { receipts });
}

const stats = (queue: string) => must(`GET /queues/${queue}/subscriptions/${queue}`);
const numbered = (length: number) => Array.from({ length }, (_, i) => ({ value: `${i}` }));

function create(name: string, configs: object = {}) {
  const all = { 'dead.letter.topic': `${name}-dead`, ...configs };
  return must('POST /queues', { name, partitions: 1, configs: all });
}

function advanceUntil<T>(what: string, condition: () => Promise<T>) {
  return waitFor(what, () => cluster.clock.advance(500).then(condition));
}

async function crash(nodeId: number): Promise<void> {
  via = (nodeId % 3) + 1;
  cluster.kill(nodeId);
  await cluster.settle();
  await cluster.start(nodeId);
  await cluster.settle();
}

test('a message at the size limit is dead-lettered and redriven past deduplication', async () => {
  const limit = { 'max.message.bytes': '2000' };
  await create('big-dead', limit);
  await create('big', { ...limit, 'deduplication.window.ms': '1h' });
  await must('POST /queues/big/subscriptions', { name: 'audit' });
  const value = 'x'.repeat(1_880);
  await must('POST /queues/big/messages?id=7', value);
  await settle('big', 1);
  const [{ deadLetter, receipt }] = await receive('big-dead', 1);
  const origin = { topic: 'big', partition: 0, offset: 0, subscription: 'big' };
  assert.equal(deadLetter, { reason: 'rejected', detail: 'bad', attempts: 1, origin });
  await must('POST /queues/big-dead/release', { receipt });
  assert.is((await must('POST /queues/big-dead/redrive')).count, 1);
  const [again] = await receive('big', 1);
  assert.equal(
    [again.id, again.value, again.attempt, again.deadLetter],
    ['7', value, 1, undefined],
  );
  assert.is((await must('GET /queues/big/subscriptions/audit')).available, 2);
});

test('dead letters wait for a full queue, and fill it no further than its limit', async () => {
  await create('tight-dead', { 'max.length': '2' });
  await create('tight');
  await must('POST /queues/tight/messages', numbered(3));
  await settle('tight', 3);
  const refusal = await advanceUntil('the refusal', async () => (await stats('tight')).moveRefusal);
  assert.match(refusal, 'tight-dead');
  await settle('tight-dead', 2, 'ack');
  await advanceUntil('the rest', async () => (await stats('tight')).deadLettering === 0);
  assert.is((await receive('tight-dead', 1))[0].value, '2');
});

test('each dead letter arrives once, whichever node crashes during the move', async () => {
  await create('jobs');
  for (const nodeId of cluster.nodeIds) {
    await must('POST /queues/jobs/messages', numbered(300));
    await settle('jobs', 300);
    await crash(nodeId);
  }
  await advanceUntil('the moves', async () => (await stats('jobs')).deadLettering === 0);
  assert.is((await stats('jobs-dead')).available, 900);
  const letters = await receive('jobs-dead', 900);
  assert.is(new Set(letters.map(({ deadLetter }) => deadLetter.origin.offset)).size, 900);
});

test('half messages keep their decisions and bodies when the coordinator crashes', async () => {
  await create('orders');
  for (const id of ['a', 'b', 'c']) await must(`PUT ${HALF}/${id}?topic=orders&tag=t`, { id });
  await must(`POST ${HALF}/b/rollback`);
  assert.is((await stats('orders')).available, 0);
  await must(`POST ${HALF}/a/commit`);
  await crash(cluster.leaderOf(HALF_MESSAGES_TOPIC, partitionFor('shop', 3)) as number);
  const late = await call(`POST ${HALF}/b/commit`);
  assert.equal([late.status, late.code, late.state], [409, 'ALREADY_DECIDED', 'rolled-back']);
  const polled = must('POST /producer-groups/shop/checks?wait=20s&max=9');
  await cluster.clock.advance(6_000);
  const [check, ...others] = (await polled).messages;
  assert.equal([check.halfId, check.value, check.checks, others], ['c', { id: 'c' }, 1, []]);
  for (const id of ['a', 'c']) await must(`POST ${HALF}/${id}/commit`);
  const published = (await receive('orders', 2)).map(({ value, tag }) => `${value.id} ${tag}`);
  assert.equal(published.sort(), ['a t', 'c t']);
  let checks = 0;
  for (const url of cluster.urls) {
    const page = new Exposition(await (await fetch(`${url}/metrics`)).text());
    checks += page.sum('lograft_half_message_checks_total', {});
  }
  assert.is(checks, 1);
});

test('an invalid half message is refused when it is prepared', async () => {
  const cases: [string, string | object, number, string][] = [
    ['x?topic=absent', 'v', 404, 'no topic absent'],
    [`x?topic=${HALF_MESSAGES_TOPIC}`, 'v', 400, 'internal'],
    ['x?topic=orders&partition=1', 'v', 400, 'partition must be from 0 to 0'],
    ['x?topic=orders&checkAfter=soon', 'v', 400, 'checkAfter'],
    ['x?topic=orders&rollbackAfter=0', 'v', 400, 'rollback'],
    ['x?topic=orders', numbered(2), 400, 'exactly one'],
    ['x?topic=big', 'v'.repeat(2_000), 413, 'limit is 2000'],
    ['x', 'v', 400, 'topic'],
    ['a?topic=orders', 'v', 409, 'different half message'],
  ];
  for (const [path, body, status, detail] of cases) {
    const problem = await call(`PUT ${HALF}/${path}`, body);
    assert.is(problem.status, status, path);
    assert.match(problem.detail, detail);
  }
  assert.is((await call(`GET ${HALF}/x`)).code, 'UNKNOWN_HALF_MESSAGE');
});

test.run();
