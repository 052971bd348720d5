/** Consumer groups (KIP-848) through the coordinator: epochs, faults, offsets and migration. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { commitError, GROUP, mustBe } from '../group-bench.js';
import { commitInTxn } from '../offsets/txn-calls.js';
import { assigned, assignmentOf, ConsumerBench, classicOwning, owning } from './consumer-bench.js';

const ALL = [0, 1, 2, 3];

/** Member a (epoch 2) has been told to revoke `moved` for member b (epoch 3). */
function revoking(bench = new ConsumerBench()) {
  assert.equal(assigned(bench.call('a', 0)), ALL);
  assert.equal(assigned(bench.call('b', 0)), []);
  const kept = assigned(bench.call('a', 2)) ?? [];
  assert.is(kept.length, 2);
  return { bench, kept, moved: ALL.filter((partition) => !kept.includes(partition)) };
}

function classicGroup(assignment = assignmentOf(ALL)) {
  const bench = new ConsumerBench();
  const { memberId } = mustBe(bench.join('', classicOwning([])));
  bench.sync(memberId, 1, { [memberId]: assignment });
  return { bench, memberId };
}

test('a partition moves only after its owner has revoked it, also across a failover', () => {
  const { bench, kept, moved } = revoking();
  bench.failover();
  assert.is(bench.call('a', 2, owning(ALL)).memberEpoch, 2);
  assert.is(bench.call('b', 3).assignment, null);
  assert.is(bench.state(), 'Reconciling');
  assert.is(bench.call('a', 2, owning(kept)).memberEpoch, 3);
  assert.equal(assigned(bench.call('b', 3)), moved);
  assert.is(bench.state(), 'Stable');
  const { logEndOffset } = bench.partition;
  bench.failover();
  bench.call('a', 3, owning(kept));
  assert.is(bench.partition.logEndOffset, logEndOffset, 'a stable group writes nothing');
});

test('the previous epoch is accepted only without revoked partitions', () => {
  const { bench, kept } = revoking();
  bench.call('a', 2, owning(kept));
  assert.is(bench.call('a', 2, owning(kept)).memberEpoch, 3);
  assert.is(bench.call('a', 2, owning(ALL)).error, 'FENCED_MEMBER_EPOCH');
  assert.is(bench.call('a', 4).error, 'FENCED_MEMBER_EPOCH');
  assert.is(bench.call('x', 3).error, 'UNKNOWN_MEMBER_ID');
});

test('the rebalance timeout and the session timeout remove a member', () => {
  const { bench } = revoking();
  bench.pass(4_500);
  assert.is(bench.call('a', 2, owning(ALL)).error, null);
  bench.pass(500);
  assert.equal(assigned(bench.call('b', 3)), ALL);
  bench.pass(9_500);
  assert.is(bench.state(), 'Stable');
  bench.pass(500);
  assert.is(bench.state(), 'Empty');
});

test('a response waits for earlier writes, and a rejected write is repeated', () => {
  const { bench, kept, moved } = revoking();
  bench.partition.refusal = 'DISK_FULL';
  assert.is(bench.call('a', 2, owning(kept)).error, 'COORDINATOR_NOT_AVAILABLE');
  bench.partition.refusal = null;
  bench.partition.isInstant = false;
  const responses = [bench.send('b', 3), bench.send('b', 3, owning([]))];
  assert.equal(responses, [{ value: null }, { value: null }]);
  bench.partition.commit();
  assert.equal(responses.map(mustBe).map(assigned), [moved, moved]);
  bench.failover();
  assert.is(bench.state(), 'Stable');
});

test('no partition stays unassigned, wherever a failover cuts a repeated write', () => {
  for (let batches = 0; batches < 8; batches++) {
    const { bench } = revoking(new ConsumerBench({ appendRecordsMax: 1 }));
    bench.partition.refusal = 'DISK_FULL';
    bench.call('a', -1);
    bench.call('c', 0, { subscribedTopicNames: [] });
    bench.partition.refusal = null;
    bench.partition.isInstant = false;
    bench.pass(500);
    bench.partition.commit(batches);
    bench.failover();
    bench.partition.isInstant = true;
    bench.call('a', -1);
    assert.equal(assigned(bench.call('b', 3)), ALL, `${batches} batches`);
  }
});

test('a deposed coordinator does not repeat an assignment', () => {
  const { bench } = revoking();
  bench.partition.elect();
  assert.is(bench.call('a', 2, owning(ALL)).error, 'NOT_COORDINATOR');
});

test('a static member restarts without a rebalance', () => {
  const bench = new ConsumerBench();
  const instance = { instanceId: 'i' };
  bench.call('a', 0, instance);
  assert.is(bench.call('a2', 0, instance).error, 'UNRELEASED_INSTANCE_ID');
  assert.is(bench.call('a', -2, instance).memberEpoch, -2);
  assert.is(bench.call('a', 2, owning(ALL)).error, 'FENCED_MEMBER_EPOCH');
  bench.failover();
  const joined = bench.call('a2', 0, instance);
  assert.equal([joined.memberEpoch, assigned(joined)], [2, ALL]);
  assert.is(bench.call('a', 2, instance).error, 'FENCED_INSTANCE_ID');
  bench.leave(['', 'i']);
  assert.is(bench.state(), 'Empty');
});

test('a regex follows created, grown and deleted topics', () => {
  const bench = new ConsumerBench();
  bench.call('a', 0, { subscribedTopicNames: null, subscribedTopicRegex: '.*t' });
  bench.setTopics({ t: 5, at: 1, tx: 1, __t: 1 });
  assert.is(assigned(bench.call('a', 2))?.length, 6);
  bench.setTopics({ t: 5 });
  assert.is(assigned(bench.call('a', 3))?.length, 5);
});

test('a regex matches what each member may describe, also after a failover', () => {
  const bench = new ConsumerBench();
  const regex = { subscribedTopicNames: null, subscribedTopicRegex: '.*' };
  const targets = () =>
    bench
      .described()
      .members.map((member) => member.targetAssignment.map(({ topicName }) => topicName).join());
  bench.setTopics({ t: 2, u: 2 });
  bench.hide('A 127.0.0.1 u', 'B 127.0.0.1 t');
  bench.call('a', 0, { ...regex, principal: 'A' });
  assert.equal(targets(), ['t']);
  bench.call('b', 0, { ...regex, principal: 'B' });
  bench.failover();
  assert.is(bench.call('b', 3, { principal: 'B' }).memberEpoch, 3);
  assert.equal(targets(), ['t', 'u']);
  bench.hide('A 127.0.0.1 t', 'B 127.0.0.1 u');
  bench.call('b', 3, { principal: 'B' });
  assert.equal(targets(), ['u', 't']);
  bench.call('b', 3, { principal: 'A' });
  assert.equal(targets(), ['u', 'u']);
});

test('a costly regex is matched in steps, and a failover revokes nothing meanwhile', () => {
  const bench = new ConsumerBench();
  bench.setTopics(Object.fromEntries(Array.from({ length: 300 }, (_, i) => [`topic${i}`, 1])));
  bench.call('a', 0, { subscribedTopicRegex: 'x{900}|topic29.' });
  assert.is(bench.state(), 'Assigning');
  bench.pass(3_000);
  assert.is(assigned(bench.call('a', 1))?.length, 10);
  bench.failover();
  assert.is(bench.call('a', 2).assignment, null);
  bench.pass(3_000);
  assert.is(bench.state(), 'Stable');
});

test('a rejected join names the cause and leaves no group', () => {
  const bench = new ConsumerBench();
  const hugeNames = Array.from({ length: 40 }, (_, i) => String(i).padEnd(30_000));
  for (const [fields, error, message] of [
    [{ groupId: '' }, 'INVALID_REQUEST', 'GroupId'],
    [{ rebalanceTimeoutMs: -1 }, 'INVALID_REQUEST', 'RebalanceTimeoutMs'],
    [{ subscribedTopicNames: null }, 'INVALID_REQUEST', 'SubscribedTopicNames'],
    [owning([0]), 'INVALID_REQUEST', 'TopicPartitions'],
    [{ memberId: 'x'.repeat(40_000) }, 'INVALID_REQUEST', 'bytes'],
    [{ serverAssignor: 'sticky' }, 'UNSUPPORTED_ASSIGNOR', 'uniform, range'],
    [{ subscribedTopicRegex: '(' }, 'INVALID_REGULAR_EXPRESSION', 'RE2'],
    [{ subscribedTopicNames: hugeNames }, 'GROUP_MAX_SIZE_REACHED', 'per subscription'],
  ] as const) {
    const response = bench.call('a', 0, fields);
    assert.is(response.error, error);
    assert.match(response.errorMessage ?? '', message);
  }
  bench.setTopics({ t: 4 }, 2);
  assert.is(bench.call('a', 0).error, 'UNSUPPORTED_VERSION');
  assert.equal([bench.state(), bench.partition.logEndOffset], ['Dead', 0]);
});

test('the size limit and a requested assignor take effect', () => {
  const bench = new ConsumerBench();
  bench.consumerSettings = { ...bench.consumerSettings, maxSize: 1 };
  bench.call('a', 0, { serverAssignor: 'range' });
  assert.is(bench.described().assignorName, 'range');
  assert.is(bench.call('b', 0).error, 'GROUP_MAX_SIZE_REACHED');
});

test('offset commits and fetches check the member epoch', () => {
  const { bench, kept, moved } = revoking();
  const commit = (memberId: string, generationId: number, [partition = 0]: number[]) =>
    commitError(bench.commit(7, { memberId, generationId, partition }));
  assert.is(commit('a', 2, moved), null);
  bench.call('a', 2, owning(kept));
  assert.is(commit('a', 2, kept), null);
  assert.is(commit('a', 2, moved), 'STALE_MEMBER_EPOCH');
  assert.is(commit('a', 4, kept), 'STALE_MEMBER_EPOCH');
  assert.is(commit('', -1, kept), 'UNKNOWN_MEMBER_ID');
  const errors: unknown[] = [];
  for (const [memberId, memberEpoch] of [
    ['a', 3],
    [null, -1],
    ['a', 2],
    ['x', 3],
  ] as const) {
    const request = { groupId: GROUP, topics: null, member: { memberId, memberEpoch } };
    bench.coordinator.fetchOffsets(request, ({ error }) => errors.push(error));
  }
  assert.equal(errors, [null, null, 'STALE_MEMBER_EPOCH', 'UNKNOWN_MEMBER_ID']);
});

test('a transactional offset commit is fenced with the errors of the classic protocol', () => {
  const { bench, kept, moved } = revoking();
  const commit = (memberId: string, generationId: number, [partition = 0]: number[]) =>
    commitError(commitInTxn(bench, 1, 7, { memberId, generationId, partition }));
  bench.call('a', 2, owning(kept));
  assert.is(commit('a', 2, kept), null);
  assert.is(commit('a', 2, moved), 'ILLEGAL_GENERATION');
  assert.is(commit('x', 3, kept), 'UNKNOWN_MEMBER_ID');
  assert.is(commit('', -1, kept), null);
});

test('a group survives a snapshot', () => {
  const { bench } = revoking(new ConsumerBench({ snapshotRecordsMin: 1, snapshotLiveRatio: 1 }));
  const before = bench.described();
  bench.pass(2_000);
  assert.ok(bench.partition.logStartOffset > 0);
  bench.failover();
  assert.equal(bench.described(), before);
});

test('a group is listed by type, and deleted with all of its records once empty', () => {
  const { bench } = revoking();
  const count = (type: string) =>
    bench.coordinator.list({ statesFilter: [], typesFilter: [type] }).groups.length;
  assert.equal([count('Consumer'), count('classic')], [1, 0]);
  const errors: unknown[] = [];
  for (const memberId of ['a', 'b']) {
    bench.call(memberId, -1);
    bench.coordinator.deleteGroup({ groupId: GROUP }, ({ error }) => errors.push(error));
  }
  assert.equal(errors, ['NON_EMPTY_GROUP', null]);
  assert.is(bench.partition.content().size, 0);
});

test('offset retention counts from when the last member left', () => {
  const bench = new ConsumerBench();
  bench.commit(7);
  bench.call('a', 0);
  bench.wallMs += bench.settings.offsetsRetentionMs;
  bench.call('a', -1);
  bench.failover();
  bench.pass(601_000);
  assert.is(bench.committed(), 7);
  bench.wallMs += bench.settings.offsetsRetentionMs;
  bench.pass(601_000);
  assert.is(bench.partition.content().size, 0);
});

test('a classic group upgrades and downgrades without fencing its member', () => {
  const { bench, memberId } = classicGroup();
  assert.equal(assigned(bench.call('b', 0)), []);
  bench.failover();
  assert.is(bench.heartbeat(memberId, 1), 'REBALANCE_IN_PROGRESS');
  assert.is(mustBe(bench.join(memberId, classicOwning(ALL))).generationId, 1);
  assert.is(bench.call('b', 2).assignment, null);
  assert.is(mustBe(bench.join(memberId, classicOwning([]))).generationId, 2);
  assert.is(assigned(bench.call('b', 2))?.length, 2);
  bench.call('b', -1);
  assert.is(bench.heartbeat(memberId, 2), 'REBALANCE_IN_PROGRESS');
  bench.join(memberId, classicOwning([]));
  assert.equal(mustBe(bench.sync(memberId, 3)).assignment, assignmentOf(ALL));
  assert.is(bench.heartbeat(memberId, 3), 'REBALANCE_IN_PROGRESS');
  bench.failover();
  assert.equal([bench.groupType, bench.partition.content().size], ['classic', 1]);
  const { leader, generationId } = mustBe(bench.join(memberId, classicOwning(ALL)));
  assert.equal([leader, generationId], [memberId, 4]);
});

test('a refused upgrade leaves the classic group as it was', () => {
  const withUserData = Buffer.concat([assignmentOf(ALL).subarray(0, -4), Buffer.of(0, 0, 0, 1, 9)]);
  const { bench, memberId } = classicGroup(withUserData);
  assert.match(bench.call('b', 0).errorMessage ?? '', 'custom data');
  bench.consumerSettings = { ...bench.consumerSettings, migrationPolicy: 'downgrade' };
  assert.match(bench.call('b', 0).errorMessage ?? '', 'migration.policy');
  assert.is(bench.heartbeat(memberId, 1), null);
});

test.run();
