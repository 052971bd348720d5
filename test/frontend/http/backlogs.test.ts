/** The backlog routes and `lograft doctor`, over real groups and queues. */
import kafkajs from 'kafkajs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { Backlog } from '#src/service/backlogs/backlog-views.js';
import { EitherCluster } from '../../support/either-cluster.js';
import { waitFor } from '../../support/wait-for.js';
import { checkedCaller } from './checked-caller.js';

const HOSTILE = "<b>\u001b[2J\n'x";
const QUOTED = "<b>'x";
let cluster: EitherCluster;
let http: Awaited<ReturnType<typeof checkedCaller>>;

async function commit(group: string, topic: string, offset: number): Promise<void> {
  const query = new URLSearchParams({ group });
  const plan = await http.ok(`POST /groups/preview-reset?${query}`, { topic, offset });
  await http.ok(`POST /groups/reset?${query}`, plan);
}

/** Resolves once a sample meets the condition. */
function sampled(filter: Record<string, string>, isWanted: (it: Backlog) => boolean) {
  return waitFor(JSON.stringify(filter), async () => {
    const { items } = await http.ok(`GET /backlogs?fresh=true&${new URLSearchParams(filter)}`);
    return (items as Backlog[]).find(isWanted) ?? null;
  });
}

const kindsOf = ({ findings }: Backlog) => findings.map(({ kind }) => kind);
const doctor = (...args: string[]) => cluster.run(['doctor', ...args]);

test.before(async () => {
  cluster = await EitherCluster.start({ nodes: 1 });
  http = await checkedCaller(cluster);
  const kafka = new kafkajs.Kafka({ brokers: [...cluster.brokers], logLevel: 0 });
  const [admin, producer] = [kafka.admin(), kafka.producer({ transactionalId: 't' })];
  await Promise.all([admin.connect(), producer.connect()]);
  await http.ok('POST /topics', {
    name: 'orders',
    partitions: 1,
    configs: { 'retention.ms': '86400000' },
  });
  await http.ok('POST /queues/orders/subscriptions', {
    name: QUOTED,
    configs: { paused: 'true' },
  });
  const timestamp = String(Date.now() - 23 * 3_600_000);
  for (const end of ['commit', 'abort'] as const) {
    const transaction = await producer.transaction();
    const messages = Array.from({ length: 10 }, () => ({ value: 'v', timestamp }));
    await transaction.send({ topic: 'orders', messages });
    await transaction[end]();
  }
  await waitFor(
    'the last marker',
    async () =>
      (await http.ok(`GET /queues/orders/audit?${new URLSearchParams({ subscription: QUOTED })}`))
        .stored === 22,
  );
  await commit('done', 'orders', 10);
  await commit(HOSTILE, 'orders', 1);
  await admin.fetchTopicOffsets('orders');
  await admin.deleteTopicRecords({ topic: 'orders', partitions: [{ partition: 0, offset: '4' }] });
  await Promise.all([admin.disconnect(), producer.disconnect()]);
});
test.after(() => cluster.close());

test('a group is told what was deleted unread, and what retention deletes next', async () => {
  const late = await sampled({ group: HOSTILE }, () => true);
  assert.equal(
    [late.backlog, ...kindsOf(late).slice(0, 2)],
    [18, 'retention-loss', 'retention-risk'],
  );
  assert.match(late.findings[0]?.what ?? '', 'deleted 3 records unread');
  assert.match(late.findings[1]?.what ?? '', 'partition 0 in 60 min');
  const history = await http.ok(`GET /backlogs/history?group=${encodeURIComponent(HOSTILE)}`);
  assert.is(history.backlog.at(-1), 18);
});

test('markers and aborted records at the end of a partition are no backlog', async () => {
  const done = await sampled({ group: 'done' }, ({ backlog }) => backlog === 0);
  assert.equal([done.trend, done.findings], ['ok', []]);
});

test('the audit of a queue adds up, and delayed messages are no backlog', async () => {
  await http.ok('POST /queues', { name: 'jobs', configs: { 'dead.letter.topic': 'failed' } });
  await http.ok('POST /queues/jobs/messages', [
    { value: 1 },
    { value: 2 },
    { value: 3, delay: '1h' },
  ]);
  for (const action of ['release', 'ack', 'reject']) {
    const { messages } = await http.ok('POST /queues/jobs/receive?wait=10s');
    await http.ok(`POST /queues/jobs/${action}`, { receipt: messages[0].receipt });
  }
  const jobs = await sampled({ topic: 'jobs' }, ({ audit }) => audit?.outcomes.deadLettered === 1);
  assert.equal([jobs.backlog, jobs.trend, jobs.findings], [0, 'ok', []]);
  const audit = await http.ok('GET /queues/jobs/audit');
  assert.equal(audit, { ...jobs.audit, unavailableCount: 0 });
  const { stored, outcomes, pending, redelivered, unaccounted, latency } = audit;
  assert.equal(
    [stored, outcomes.acked, pending.scheduled, redelivered, unaccounted, latency.count],
    [3, 1, 1, 1, 0, 1],
  );
  const failed = await sampled({ topic: 'failed' }, ({ backlog }) => backlog === 1);
  assert.is(failed.findings[0]?.command, 'lograft queue redrive failed');
});

test('doctor shows findings and audits as advice, and escapes names', async () => {
  const { status, stdout } = await doctor();
  assert.is(status, 0);
  assert.match(stdout, /^no problems found with nodes or replicas\n/);
  assert.match(stdout, 'queue jobs: 3 stored = 1 acked + 1 dead-lettered + 1 pending');
  assert.match(stdout, "group <b>\\u001b[2J\\n'x of orders:\n  critical: Retention or");
  assert.match(stdout, "\n    lograft queue resume orders -s '<b>'\\''x'\n");
  assert.not.match(stdout, '\u001b');
  const { isWell, backlogs } = JSON.parse((await doctor('--format', 'json')).stdout);
  assert.equal([isWell, backlogs.total, backlogs.items[0].name], [true, 5, HOSTILE]);
  assert.is((await doctor('--no-backlogs')).stdout, 'no problems found with nodes or replicas\n');
});

test('bad parameters are named, and an unknown name selects nothing', async () => {
  for (const query of ['?group=a&subscription=b', '?limit=0', '?fresh=1h', '/history?grup=a']) {
    assert.is((await http.call(`GET /backlogs${query}`)).status, 400, query);
  }
  assert.is((await http.call('GET /queues/jobs/audit?subscription=none')).status, 404);
  assert.equal((await http.ok('GET /backlogs/history?group=none')).atMs, []);
});

test.run();
