/** Share groups over the wire, on the in-process cluster. */
import { Kafka, logLevel, CompressionTypes } from 'kafkajs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { RESOURCE_TOPIC } from '#src/frontend/kafka/handlers/configs/config-codes.js';
import { listGroupsApi } from '#src/protocol/kafka/messages/list-groups.js';
import { shareGroupDescribeApi } from '#src/protocol/kafka/messages/share-group-describe.js';
import { startCluster } from '#src/testing/start-cluster.js';
import { KeyedTopic } from '../../../../partition/compaction/keyed-topic.js';
import { setQuota } from '../../../../support/security-admin.js';
import type { Acquired } from '../../../../support/share-session.js';
import { waitFor } from '../../../../support/wait-for.js';
import { errorsOf, findCoordinators, send, untilSuccess } from '../../authorization/clients.js';
import { commitBody } from '../../authorization/rules.js';
import { shareKit } from './share-kit.js';

const BRIEFLY = { maxWaitMs: 40 };
const NOT_HELD = 'INVALID_RECORD_STATE';
const settings = {
  'num.shards': 2,
  'group.share.max.size': 3,
  'group.share.min.session.timeout.ms': 10_000,
  'transaction.state.log.num.partitions': 1,
};
const cluster = await startCluster({ settings });
await findCoordinators((await shareKit(cluster)).admin);
test.after(() => cluster.close());

/** Each value with its delivery count. */
function seen({ records }: { records: readonly Acquired[] }): string {
  return records.map(({ value, deliveryCount }) => `${value}${deliveryCount}`).join(' ');
}

/** Counts the real time that an advance takes, so that a slow machine does not overshoot. */
async function advanceTo(atMs: number): Promise<void> {
  while (cluster.clock.now() < atMs) await cluster.clock.advance(50);
}

for (const version of [1, 2]) {
  test(`v${version}: members split a batch, and accept, release and reject`, async () => {
    const kit = await shareKit(cluster);
    await kit.produce([...'abcde']);
    const [one, two] = [await kit.member(), await kit.member()];
    one.version = version;
    const first = await one.fetch({ maxRecords: 4 });
    assert.equal([seen(first), first.response.acquisitionLockTimeoutMs], ['a1 b1 c1 d1', 30_000]);
    assert.is(seen(await two.fetch({ shareAcquireMode: 1 })), 'e1');
    assert.is(await two.acknowledge('accept', first.records), NOT_HELD);
    const acknowledgementBatches = [
      { firstOffset: 0, lastOffset: 3, acknowledgeTypes: [1, 2, 3, 2] },
    ];
    const again = await one.fetch({
      topics: [
        { topicId: kit.topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches }] },
      ],
    });
    assert.equal([again.error, seen(again)], ['NONE', 'b2 d2']);
    assert.is(await one.acknowledge('accept', first.records), NOT_HELD);
    assert.equal(await kit.offsets(), [[1, 3]]);
    assert.is(await one.acknowledge('accept', again.records), 'NONE');
    assert.equal(await kit.offsets(), [[4, 1]]);
  });
}

test('a group starts at the end or at an age, and a new record ends the long poll', async () => {
  for (const reset of ['latest', 'by_duration:PT2S']) {
    const kit = await shareKit(cluster, { 'share.auto.offset.reset': reset });
    await kit.produce(['old']);
    if (reset !== 'latest') await cluster.clock.advance(2_500);
    const pending = (await kit.member()).fetch();
    assert.equal(await waitFor('the subscription', async () => (await kit.offsets()) ?? null), [
      [1, 0],
    ]);
    await kit.produce(['new']);
    assert.is(seen(await pending), 'new1');
  }
});

test('partitions on both shards take turns within the limits', async () => {
  const partitions = [0, 1, 2, 3, 4];
  const kit = await shareKit(cluster, {}, partitions);
  const padding = '.'.repeat(1_000);
  for (const partition of partitions) {
    for (const base of [0, 4, 8])
      await kit.produce(
        [0, 1, 2, 3].map((i) => `${partition}-${base + i}${padding}`),
        partition,
      );
  }
  const member = await kit.member();
  const all: Acquired[] = [];
  for (let last: Acquired[] = []; all.length < 60; all.push(...last)) {
    const { error, records, response } = await member.fetch({
      maxRecords: 7,
      maxBytes: 9_000,
      topics: member.topics('accept', last),
    });
    const sizes = response.responses[0]?.partitions.map((one) => one.records?.length ?? 0) ?? [];
    assert.is(error, 'NONE');
    assert.ok(records.length > 0 && records.length <= 7);
    assert.ok(sizes.reduce((a, b) => a + b) <= 9_000);
    last = records;
  }
  for (const one of all)
    assert.is(seen({ records: [one] }), `${one.partition}-${one.offset}${padding}1`);
  assert.is(new Set(all.map(({ value }) => value)).size, 60);
  assert.is(new Set(all.slice(0, 35).map(({ partition }) => partition)).size, 5);
});

test('leases whose batches exceed the response follow in the next one, or as gaps', async () => {
  const kit = await shareKit(cluster, { 'filter.tag': 'wanted' });
  const skipped = Array.from({ length: 50 }, () => 'x'.repeat(100));
  for (const value of 'abcd')
    await kit.produce([{ value, headers: { 'lograft-tag': 'wanted' } }, ...skipped]);
  const member = await kit.member();
  for (const expected of ['a1', 'b1'])
    assert.is(seen(await member.fetch({ maxBytes: 6_000 })), expected);
  const topics = [{ name: kit.name, partitions: [{ partitionIndex: 0, offset: 3 * 51 }] }];
  await send(kit.admin, 'DeleteRecords', { topics, timeoutMs: 5_000 });
  assert.equal(
    (await member.fetch()).records.map(({ value }) => value),
    [undefined, 'd'],
  );
});

test('a compacted topic delivers what is left, and a deleted one gives an error', async () => {
  const kit = await shareKit(cluster);
  const configs = Object.entries({
    'cleanup.policy': 'compact',
    'max.compaction.lag.ms': '100',
  }).map(([name, value]) => ({ name, value }));
  const resources = [{ resourceType: RESOURCE_TOPIC, resourceName: kit.name, configs }];
  await send(kit.admin, 'AlterConfigs', { resources, validateOnly: false });
  for (const keys of ['abc', 'b', 'dbe'])
    await kit.produce([...keys].map((key) => ({ key, value: key })));
  const topic = new KeyedTopic(cluster.brokers, cluster.clock.now, kit.name);
  await waitFor('compaction', async () => {
    await cluster.clock.advance(2_000);
    return (await topic.read(1)) === 'a=a c=c d=d b=b e=e';
  });
  const member = await kit.member();
  const { records } = await member.fetch();
  assert.is(records.map(({ value }) => value).join(''), 'acdbe');
  await send(kit.admin, 'DeleteTopics', { topics: [{ name: kit.name }], timeoutMs: 5_000 });
  assert.is(await member.acknowledge('accept', records), 'UNKNOWN_TOPIC_ID');
  assert.is((await member.fetch()).error, 'UNKNOWN_TOPIC_ID');
});

test('a lock expires unless it is renewed, and the delivery limit ends the retries', async () => {
  const kit = await shareKit(cluster, {
    'share.record.lock.duration.ms': '15000',
    'share.delivery.count.limit': '2',
  });
  await kit.produce([...'ab']);
  const [slow, other] = [await kit.member(), await kit.member()];
  const { records } = await slow.fetch();
  const renewed = records.slice(0, 1);
  const lockedAtMs = cluster.clock.now();
  await advanceTo(lockedAtMs + 8_000);
  assert.is(await slow.acknowledge('renew', renewed), 'NONE');
  await advanceTo(lockedAtMs + 15_100);
  const second = await other.fetch();
  assert.is(seen(second), 'b2');
  assert.is(await slow.acknowledge('accept', records.slice(1)), NOT_HELD);
  await kit.configure('share.renew.acknowledge.enable', 'FALSE');
  await waitFor('the config', async () => (await slow.acknowledge('renew', renewed)) === NOT_HELD);
  assert.is(await slow.acknowledge('accept', renewed), 'NONE');
  assert.is(await other.acknowledge('release', second.records), 'NONE');
  assert.equal(await kit.offsets(), [[2, 0]]);
});

test('closing a session or its connection releases what was not acknowledged', async () => {
  const kit = await shareKit(cluster);
  await kit.produce([...'abc']);
  const [one, two, three] = [await kit.member(), await kit.member(), await kit.member()];
  const { records } = await one.fetch();
  assert.is(
    await one.acknowledge('accept', records.slice(0, 1), { shareSessionEpoch: -1 }),
    'NONE',
  );
  assert.is((await one.fetch()).error, 'SHARE_SESSION_NOT_FOUND');
  assert.is(seen(await two.fetch()), 'b2 c2');
  two.connection.close();
  assert.is(seen(await three.fetch()), 'b3 c3');
  const topics = three.topics('accept', records.slice(1));
  assert.is((await three.fetch({ topics, shareSessionEpoch: -1 })).error, 'NONE');
  assert.equal(await kit.offsets(), [[3, 0]]);
});

test('a forgotten partition is not fetched, but its records can be acknowledged', async () => {
  const kit = await shareKit(cluster);
  await kit.produce([...'ab']);
  const member = await kit.member();
  const { records } = await member.fetch({ maxRecords: 1 });
  const forgottenTopicsData = [{ topicId: kit.topicId, partitions: [0] }];
  assert.is(seen(await member.fetch({ ...BRIEFLY, forgottenTopicsData })), '');
  assert.is(await member.acknowledge('accept', records), 'NONE');
});

test('headers and group configs give priority, delay, key order and retry delays', async () => {
  const kit = await shareKit(cluster, { ordering: 'key', 'retry.delays': '10s' });
  await kit.produce([
    { value: 'late', headers: { 'lograft-delay-ms': '25000' } },
    { value: 'a', key: 'k' },
    { value: 'b', key: 'k' },
    { value: 'urgent', headers: { 'lograft-priority': '9' } },
  ]);
  const dueAtMs = cluster.clock.now() + 25_000;
  const member = await kit.member();
  const next = async (expected: string, type: 'accept' | 'release', fields = {}) => {
    const fetched = await member.fetch(fields);
    assert.is(seen(fetched), expected);
    assert.is(await member.acknowledge(type, fetched.records), 'NONE');
  };
  await next('urgent1', 'accept', { maxRecords: 1 });
  await next('a1', 'release');
  await next('', 'accept', BRIEFLY);
  await advanceTo(cluster.clock.now() + 10_000);
  await next('a2', 'accept');
  await next('b1', 'accept');
  await cluster.clock.advance(Math.max(0, Math.ceil(dueAtMs - cluster.clock.now())));
  await next('late1', 'accept');
});

test('only read_committed skips aborted records, and markers are never acquired', async () => {
  const kafka = new Kafka({ brokers: [...cluster.brokers], logLevel: logLevel.NOTHING });
  const producer = kafka.producer({ transactionalId: 'share' });
  await producer.connect();
  for (const [configs, expected] of [
    [{}, 'abort1 commit1'],
    [{ 'share.isolation.level': 'read_committed' }, 'commit1'],
  ] as const) {
    const kit = await shareKit(cluster, configs);
    for (const value of ['abort', 'commit'] as const) {
      const transaction = await producer.transaction();
      await transaction.send({
        topic: kit.name,
        messages: [{ value }],
        compression: CompressionTypes.GZIP,
      });
      await transaction[value]();
    }
    assert.is(seen(await (await kit.member()).fetch()), expected);
  }
  await producer.disconnect();
});

test('a throttled member acquires nothing', async () => {
  const kit = await shareKit(cluster);
  await kit.produce(['x'.repeat(100_000), 'y']);
  assert.is(
    await setQuota(kit.admin, { 'client-id': kit.name }, 'consumer_byte_rate', 1_000),
    'NONE',
  );
  const member = await kit.member();
  assert.ok((await member.fetch({ maxRecords: 1 })).response.throttleTimeMs > 0);
  assert.is(seen(await member.fetch(BRIEFLY)), '');
  await setQuota(kit.admin, { 'client-id': kit.name }, 'consumer_byte_rate', null);
  assert.is(seen(await (await kit.member()).fetch()), 'y1');
});

test('invalid requests get their errors and settle nothing', async () => {
  const kit = await shareKit(cluster);
  await kit.produce([...'ab']);
  const member = await kit.member();
  const { records } = await member.fetch();
  for (const [firstOffset, lastOffset, acknowledgeTypes, error] of [
    [1, 0, [1], 'INVALID_REQUEST'],
    [0, 1, [], 'INVALID_REQUEST'],
    [0, 1, [1, 9], 'INVALID_REQUEST'],
    [0, 1, [4], 'INVALID_REQUEST'],
    [0, Number.MAX_SAFE_INTEGER, [1], NOT_HELD],
  ] as const) {
    const acknowledgementBatches = [{ firstOffset, lastOffset, acknowledgeTypes }];
    const topics = [
      { topicId: kit.topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches }] },
    ];
    assert.is(await member.acknowledge('accept', [], { topics }), error);
  }
  for (const shareSessionEpoch of [0, 99])
    assert.is(
      await member.acknowledge('accept', records, { shareSessionEpoch }),
      'INVALID_SHARE_SESSION_EPOCH',
    );
  const many = Array.from({ length: 10_001 }, (_, partitionIndex) => ({
    partitionIndex,
    acknowledgementBatches: [],
  }));
  for (const [fields, error] of [
    [{ groupId: null }, 'INVALID_REQUEST'],
    [{ groupId: 'line\nbreak' }, 'INVALID_REQUEST'],
    [{ shareAcquireMode: 7 }, 'INVALID_REQUEST'],
    [{ isRenewAck: true }, 'INVALID_REQUEST'],
    [{ topics: member.topics('accept', records) }, 'INVALID_REQUEST'],
    [{ shareSessionEpoch: -1 }, 'SHARE_SESSION_NOT_FOUND'],
    [{ topics: [{ topicId: 'Q'.repeat(22), partitions: many.slice(0, 1) }] }, 'UNKNOWN_TOPIC_ID'],
    [
      { topics: [{ topicId: kit.topicId, partitions: many.slice(-1) }] },
      'UNKNOWN_TOPIC_OR_PARTITION',
    ],
    [{ topics: [{ topicId: kit.topicId, partitions: many }] }, 'SHARE_SESSION_LIMIT_REACHED'],
  ] as const) {
    assert.is((await (await kit.member()).fetch(fields)).error, error);
  }
  const { error, response } = await (await kit.member(2)).fetch();
  assert.equal([error, response.nodeEndpoints[0]?.nodeId], ['NOT_LEADER_OR_FOLLOWER', 1]);
  assert.is(await kit.configure('share.auto.offset.reset', 'by_duration:PT'), 'INVALID_CONFIG');
  assert.is(await kit.configure('share.session.timeout.ms', '5'), 'INVALID_CONFIG');
  assert.equal(await kit.offsets(), [[0, 2]]);
});

test('offsets are reset and deleted only while the group is empty', async () => {
  const kit = await shareKit(cluster);
  await kit.produce([...'abc']);
  const body = {
    groupsNames: [kit.name],
    topics: [{ topicName: kit.name, partitions: [{ partitionIndex: 0, startOffset: 1 }] }],
  };
  const deletions = ['DeleteShareGroupOffsets', 'DeleteGroups'];
  assert.is(await kit.errors('AlterShareGroupOffsets', body), '');
  await kit.heartbeat('a', 0);
  for (const api of ['AlterShareGroupOffsets', ...deletions])
    assert.is(await kit.errors(api, body), 'NON_EMPTY_GROUP');
  await kit.heartbeat('a', -1);
  for (const api of deletions) {
    for (let round = 0; round < 2; round++) {
      assert.is(await kit.errors('AlterShareGroupOffsets', body), '');
      await cluster.settle();
      assert.is(seen(await (await kit.member()).fetch()), 'b1 c1');
    }
    assert.is(await kit.errors(api, body), '');
    assert.is(await kit.offsets(), undefined);
  }
  for (const api of deletions) assert.is(await kit.errors(api, body), 'GROUP_ID_NOT_FOUND');
});

test('a group id has one type', async () => {
  const [share, classic] = [await shareKit(cluster), await shareKit(cluster)];
  await share.heartbeat('a', 0);
  const join = {
    memberId: 'b',
    memberEpoch: 0,
    sessionTimeoutMs: 10_000,
    rebalanceTimeoutMs: 10_000,
    subscribedTopicNames: [],
    topicPartitions: [],
    protocolType: 'consumer',
    protocols: [{ name: 'range', metadata: Buffer.alloc(0) }],
  };
  assert.is(await share.errors('JoinGroup', join), 'INCONSISTENT_GROUP_PROTOCOL');
  assert.is(await share.errors('ConsumerGroupHeartbeat', join), 'GROUP_ID_NOT_FOUND');
  assert.is(await share.errors('OffsetCommit', commitBody(share.name, 0)), 'GROUP_ID_NOT_FOUND');
  assert.is(await classic.errors('OffsetCommit', commitBody(classic.name, 0)), '');
  assert.equal(errorsOf(await classic.heartbeat('a', 0)), ['GROUP_ID_NOT_FOUND']);
  const { groups } = await (await share.coordinator()).request(listGroupsApi, 5, {
    typesFilter: ['share'],
  });
  assert.equal(groups, [
    { groupId: share.name, protocolType: 'share', groupState: 'Stable', groupType: 'share' },
  ]);
});

test('members share partitions, follow a growing topic, and expire', async () => {
  const kit = await shareKit(cluster, { 'share.session.timeout.ms': '13000' }, [0, 1]);
  const assignments = async () => {
    const { groups } = await (await kit.coordinator()).request(shareGroupDescribeApi, 1, {
      groupIds: [kit.name],
    });
    return groups[0]?.members
      .map(({ assignment }) => assignment.topicPartitions[0]?.partitions)
      .join(' ');
  };
  const { memberEpoch } = await kit.heartbeat('a', 0);
  assert.is((await kit.heartbeat('a', memberEpoch)).assignment, null);
  for (const memberId of 'bc') await kit.heartbeat(memberId, 0);
  assert.is(await assignments(), '0 1 0');
  assert.equal(errorsOf(await kit.heartbeat('d', 0)), ['GROUP_MAX_SIZE_REACHED']);
  assert.equal(errorsOf(await kit.heartbeat('a', 99)), ['FENCED_MEMBER_EPOCH']);
  await send(kit.admin, 'CreatePartitions', {
    topics: [{ name: kit.name, count: 4, assignments: null }],
    timeoutMs: 5_000,
    validateOnly: false,
  });
  await advanceTo(cluster.clock.now() + 7_000);
  assert.equal(
    (await kit.heartbeat('a', memberEpoch)).assignment?.topicPartitions[0]?.partitions,
    [0, 3],
  );
  await advanceTo(cluster.clock.now() + 6_000);
  await waitFor('b and c to expire', async () => {
    await cluster.clock.advance(250);
    return (await assignments()) === '0,1,2,3';
  });
  assert.equal(errorsOf(await kit.heartbeat('b', memberEpoch)), ['UNKNOWN_MEMBER_ID']);
});

test('locks survive the other nodes, and members and acknowledgements survive all', async () => {
  const kit = await shareKit(cluster, { 'share.record.lock.duration.ms': '60000' });
  await kit.produce([...'ab']);
  const { memberEpoch } = await kit.heartbeat('a', 0);
  const member = await kit.member();
  const { records } = await member.fetch();
  for (const nodeId of [2, 3, 1]) {
    if (nodeId === 1) assert.is(await member.acknowledge('accept', records.slice(0, 1)), 'NONE');
    cluster.kill(nodeId);
    await cluster.start(nodeId);
    await cluster.settle();
  }
  const after = await untilSuccess('a heartbeat', () => kit.heartbeat('a', memberEpoch));
  assert.equal([after.memberEpoch, after.assignment], [memberEpoch, null]);
  const successor = await kit.member();
  assert.is(await waitFor('the record', async () => seen(await successor.fetch()) || null), 'b2');
});

test.run();
