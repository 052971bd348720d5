/** The /groups routes, /subscriptions and seek previews, checked against the OpenAPI document. */
import amqp from 'amqplib';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { consumerGroupHeartbeatApi } from '#src/protocol/kafka/messages/consumer-group-heartbeat.js';
import { EitherCluster } from '../../support/either-cluster.js';
import { waitFor } from '../../support/wait-for.js';
import { shareKit } from '../kafka/handlers/share/share-kit.js';
import { checkedCaller } from './checked-caller.js';

let cluster: EitherCluster;
let http: Awaited<ReturnType<typeof checkedCaller>>;

const named = (group: string) => `?${new URLSearchParams({ group })}`;
const describe = (group: string, query = '') =>
  http.ok(`GET /groups/describe${named(group)}${query}`);
const preview = (group: string, body: object) =>
  http.ok(`POST /groups/preview-reset${named(group)}`, body);
const columns = (rows: Record<string, unknown>[], ...names: string[]) =>
  rows.map((row) => names.map((name) => row[name]));

async function reset(group: string, body: object): Promise<void> {
  await http.ok(`POST /groups/reset${named(group)}`, await preview(group, body));
}

async function refusal(line: string, body?: object): Promise<string> {
  const { status, json } = await http.call(line, body);
  return `${status} ${json.code} ${json.detail}`;
}

/** Partition 0 gets ten records, and partition 1 four. */
async function topicWithRecords(name: string): Promise<void> {
  await http.ok('POST /topics', { name, partitions: 2 });
  const records = Array.from({ length: 14 }, (_, i) => ({ value: i, partition: i < 10 ? 0 : 1 }));
  await http.ok(`POST /topics/${name}/records`, records);
}

test.before(async () => {
  cluster = await EitherCluster.start({
    config: { listeners: [{ name: 'kafka' }, { name: 'http' }, { name: 'amqp' }] },
    settings: ['group.initial.rebalance.delay.ms=0'],
  });
  http = await checkedCaller(cluster);
  await topicWithRecords('orders');
});
test.after(() => cluster.close());

test('groups of any name are listed, searched, paged and deleted', async () => {
  assert.equal(await http.ok('GET /groups'), { total: 0, items: [] });
  const ids = ['..', '<b>A/%2F&b</b>', 'é'.repeat(1_000)];
  for (const id of ids) await reset(id, { topic: 'orders', offset: 3 });
  const { items: groups } = await http.ok('GET /groups');
  assert.equal(
    columns(groups, 'groupId', 'state', 'memberCount', 'lag', 'topics'),
    ids.map((id) => [id, 'Empty', 0, 8, ['orders']]),
  );
  assert.equal(await http.ok('GET /groups?offset=1&limit=1'), { total: 3, items: [groups[1]] });
  assert.equal(await http.ok('GET /groups?search=a/'), { total: 1, items: [groups[1]] });
  for (const id of ids) await http.ok(`DELETE /groups${named(id)}`);
  assert.is((await http.ok('GET /groups')).total, 0);
  assert.match(await refusal('GET /groups/describe?group=..'), '404 UNKNOWN_GROUP');
  assert.match(await refusal('DELETE /groups?group=..'), '404 UNKNOWN_GROUP');
});

test('partitions are paged and sorted, and the sums cover all of them', async () => {
  await reset('paged', { topic: 'orders', offset: 9, partitions: [0] });
  await reset('paged', { topic: 'orders', to: 'earliest', partitions: [1] });
  const { lag, partitions } = await describe('paged', '&sort=lag&limit=1');
  assert.equal([lag, partitions.total], [5, 2]);
  assert.equal(columns(partitions.items, 'partition', 'committedOffset', 'endOffset'), [[1, 0, 4]]);
  assert.is((await describe('paged', '&topic=other')).partitions.total, 0);
});

test('a preview counts what is skipped or read again, and clamps to the log', async () => {
  await reset('plan', { topic: 'orders', offset: 2 });
  const plan = async (position: object) => {
    const { partitions } = await preview('plan', { topic: 'orders', ...position });
    return columns(partitions, 'offset', 'skipped', 'repeated', 'isClamped').join(' ');
  };
  assert.is(await plan({ to: 'latest' }), '10,8,0,false 4,2,0,false');
  assert.is(await plan({ to: '2001-01-01T00:00:00Z' }), '0,0,2,false 0,0,2,false');
  assert.is(await plan({ to: '2999-01-01T00:00:00Z', partitions: [1, 1] }), '4,2,0,false');
  assert.is(await plan({ shift: 5 }), '7,5,0,false 4,2,0,true');
  assert.is(await plan({ shift: -5, partitions: [0] }), '0,0,2,true');
  assert.is((await describe('plan')).lag, 10);
});

test('a bad reset names its cause', async () => {
  for (const [body, expected] of [
    [{}, /^400 .* exactly one/],
    [{ to: 'latest', shift: 1 }, /^400 .* exactly one/],
    [{ to: '17' }, /^400 .* earliest, latest or a time/],
    [{ shift: 1 }, /^400 .* no offset to shift/],
    [{ offset: 1, partitions: [2] }, /^404 .* no partition 2/],
    [{ offset: 1, topic: 'absent' }, /^404 UNKNOWN_TOPIC/],
  ] as const) {
    const line = 'POST /groups/preview-reset?group=bad';
    assert.match(await refusal(line, { topic: 'orders', ...body }), expected);
  }
});

test('a reset stores the previewed offsets, or nothing', async () => {
  await topicWithRecords('moving');
  const line = 'POST /groups/reset?group=exact';
  const latest = await preview('exact', { topic: 'moving', to: 'latest' });
  const earliest = await preview('exact', { topic: 'moving', to: 'earliest' });
  await http.ok('POST /topics/moving/records', [{ value: 'late', partition: 0 }]);
  await http.ok(line, latest);
  await http.ok(line, latest);
  assert.match(await refusal(line, earliest), /^409 STALE_PREVIEW .* partition 0 is now 10/);
  const beyond = { ...latest, partitions: [{ partition: 0, previousOffset: 10, offset: 12 }] };
  assert.match(await refusal(line, beyond), /^409 STALE_PREVIEW .* excludes 12/);
  assert.is((await describe('exact')).lag, 1);
  await http.ok('DELETE /topics/moving');
  await topicWithRecords('moving');
  assert.match(await refusal(line, latest), /^409 STALE_PREVIEW .* created again/);
});

test('a classic group shows its members, and refuses a reset and deletion', async () => {
  const planned = await preview('busy', { topic: 'orders', to: 'latest' });
  const instance = `${cluster.urls[0]}/consumers/busy/instances/one`;
  await fetch(`${cluster.urls[0]}/consumers/busy`, { method: 'POST', body: '{"name":"one"}' });
  await fetch(`${instance}/subscription`, { method: 'POST', body: '{"topics":["orders"]}' });
  await (await fetch(`${instance}/records?timeout=1`)).text();
  await waitFor('a stable group', async () => {
    return (await http.call('GET /groups/describe?group=busy')).json.state === 'Stable';
  });
  const { type, members, partitions } = await describe('busy');
  assert.equal(
    [type, members[0].assignment],
    ['classic', [{ topic: 'orders', partitions: [0, 1] }]],
  );
  assert.is(partitions.items[1].memberId, members[0].memberId);
  for (const [line, body] of [
    ['POST /groups/preview-reset', { topic: 'orders', to: 'latest' }],
    ['POST /groups/reset', planned],
    ['DELETE /groups', undefined],
  ]) {
    assert.match(await refusal(`${line}?group=busy`, body), /^409 NON_EMPTY_GROUP .* stop its/);
  }
  await fetch(instance, { method: 'DELETE' });
});

test('a group of the consumer protocol shows its assignment', async () => {
  const { name, coordinator } = await shareKit(cluster);
  const connection = await coordinator();
  await connection.request(consumerGroupHeartbeatApi, 1, {
    groupId: name,
    memberId: 'one',
    memberEpoch: 0,
    rebalanceTimeoutMs: 30_000,
    subscribedTopicNames: [name],
    topicPartitions: [],
  });
  const { type, members, lag } = await describe(name);
  assert.equal([type, lag], ['consumer', null]);
  assert.equal(columns(members, 'clientId', 'host', 'assignment'), [
    [name, '127.0.0.1', [{ topic: name, partitions: [0] }]],
  ]);
});

test('a share group is described on every node, reset and deleted', async () => {
  const kit = await shareKit(cluster);
  const { name } = kit;
  await kit.produce(['a', 'b', 'c']);
  await kit.heartbeat('one', 0);
  const offsets = [{ partitionIndex: 0, startOffset: 1 }];
  await kit.heartbeat('one', -1);
  await kit.errors('AlterShareGroupOffsets', {
    topics: [{ topicName: name, partitions: offsets }],
  });
  await kit.heartbeat('one', 0);
  for (const _ of cluster.urls) {
    const { type, lag, members } = await describe(name);
    assert.equal(
      [type, lag, members[0].assignment],
      ['share', 2, [{ topic: name, partitions: [0] }]],
    );
  }
  assert.is((await http.ok(`GET /queues/${name}/consumers`)).shareMembers[0].memberId, 'one');
  assert.match(await refusal(`DELETE /groups${named(name)}`), '409 NON_EMPTY_GROUP');
  await kit.heartbeat('one', -1);
  await reset(name, { topic: name, shift: -1 });
  assert.equal(await kit.offsets(), [[0, 3]]);
  await http.ok(`DELETE /groups${named(name)}`);
  assert.is((await http.ok(`GET /subscriptions?topic=${name}`)).total, 0);
});

test('subscriptions are listed with their depth', async () => {
  await http.ok('POST /queues', { name: 'jobs', configs: { 'dead.letter.topic': 'jobs-dead' } });
  await http.ok('POST /queues', { name: 'jobs-bare', hasSubscription: false });
  await http.ok('POST /queues/jobs/messages', [{ value: 1 }, { value: 2, delay: '1h' }]);
  await http.ok('POST /queues/jobs-bare/messages', [{ value: 1 }]);
  const { items: subscriptions } = await http.ok('GET /subscriptions?search=JOBS');
  assert.equal(
    columns(subscriptions, 'name', 'deadLetterTopic').join(' '),
    'jobs,jobs-dead , jobs-dead,',
  );
  const depths = subscriptions.map(({ depth }: { depth: object }) => depth);
  assert.is(columns(depths, 'available', 'scheduled').join(' '), '1,1 1,0 0,0');
  const sources = await http.ok('GET /subscriptions?deadLetterTopic=jobs-dead');
  assert.equal(sources, { total: 1, items: [subscriptions[0]] });
});

test('AMQP consumers are counted by node', async () => {
  const connection = await amqp.connect(`amqp://${cluster.brokersOf('amqp')[1]}`);
  const channel = await connection.createChannel();
  await channel.assertQueue('pushed');
  await channel.consume('pushed', () => {});
  await channel.consume('pushed', () => {});
  assert.equal((await http.ok('GET /queues/pushed/consumers')).nodes, [{ nodeId: 2, count: 2 }]);
  assert.is((await http.ok('GET /subscriptions?topic=pushed')).items[0].consumerCount, 2);
  await connection.close();
});

test('a subscription seeks to the offsets of a preview', async () => {
  await http.ok('POST /queues/orders/subscriptions', { name: 'audit' });
  const subscription = 'audit';
  const { partitions } = await http.ok('POST /queues/orders/preview-seek', {
    subscription,
    offset: 6,
  });
  assert.is(columns(partitions, 'previousOffset', 'offset', 'skipped').join(' '), '0,6,6 0,4,4');
  await http.ok('POST /queues/orders/seek', { subscription, offsets: partitions });
  assert.is((await http.ok('GET /queues/orders/subscriptions/audit')).available, 4);
});

test.run();
