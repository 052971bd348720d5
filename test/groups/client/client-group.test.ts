/** The members and offsets of a client group, and how it shares its id with Kafka's groups. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import {
  MEMBERS_MAX,
  POLL_MS,
  REJOIN_MS,
  REWRITE_MS,
  SOURCE_TIMEOUT_MS,
} from '#src/groups/client/limits.js';
import type { DescribedGroup } from '#src/groups/group-types.js';
import { EXPIRY_INTERVAL_MS } from '#src/groups/limits.js';
import { decodeAssignment } from '#src/protocol/kafka/consumer-protocol.js';
import { commitError, GROUP, mustBe } from '../group-bench.js';
import { ClientBench, member, queue, write } from './client-bench.js';

/** Passes time while a source keeps polling. */
function stay(bench: ClientBench, ms: number, register: () => unknown): void {
  for (let left = ms; left > 0; left -= POLL_MS) {
    register();
    bench.pass(POLL_MS);
  }
}

test('a client is a member while any source offers it, and idling writes nothing', () => {
  const bench = new ClientBench();
  bench.register('1', member('b'), member('a'));
  const cursor = bench.register('2', member('b'));
  assert.equal(bench.clientIds(), ['a', 'b']);
  stay(bench, SOURCE_TIMEOUT_MS, () => bench.poll('2', cursor));
  assert.equal(bench.clientIds(), ['b']);
  const { logEndOffset } = bench.partition;
  stay(bench, 60_000, () => bench.poll('2', cursor));
  assert.equal([bench.clientIds(), bench.partition.logEndOffset], [['b'], logEndOffset]);
  assert.is(mustBe(bench.poll('1', cursor)).kind, 'done', 'a lapsed source must register');
});

test('a poll ends when ids or topics change, and a late list is ignored', () => {
  const bench = new ClientBench();
  const poll = bench.poll('1', bench.register('1', member('a')));
  bench.register('2', member('a', ['t'], 'new details'));
  assert.is(poll.value, null);
  bench.register('2', member('a', ['t', 'u']));
  assert.is(mustBe(poll).kind, 'synced');
  bench.call({ kind: 'sync', sourceId: '2', serial: 2, members: [member('late')], cursor: null });
  assert.equal(bench.clientIds(), ['a']);
});

test('a new coordinator withholds the list until its members are back, or overdue', () => {
  const bench = new ClientBench();
  bench.register('1', member('a'), member('b'));
  bench.failover();
  assert.is(bench.state(), 'Stable');
  const poll = bench.poll('2', bench.register('2', member('a')));
  assert.is(bench.clientIds(), 'unavailable');
  bench.register('3', member('b'));
  assert.equal([mustBe(poll).kind, bench.clientIds()], ['synced', ['a', 'b']]);
  bench.failover();
  bench.register('2', member('a'));
  bench.pass(REJOIN_MS);
  assert.equal(bench.clientIds(), ['a']);
});

test('a client beyond the limit becomes a member when another leaves', () => {
  const bench = new ClientBench();
  const all = Array.from({ length: MEMBERS_MAX }, (_, i) => member(`m${i}`));
  bench.register('1', ...all);
  bench.register('2', member('extra'));
  assert.not(bench.clientIds().includes('extra'));
  bench.register('1', ...all.slice(1));
  assert.ok(bench.clientIds().includes('extra'));
});

test('an unchanged offset is written only when it is old, or another may have replaced it', () => {
  const bench = new ClientBench();
  const { partition } = bench;
  const writesOf = (offset: number): number => {
    const { logEndOffset } = partition;
    bench.call({ kind: 'commit', offsets: [write(0, offset)] });
    return partition.logEndOffset - logEndOffset;
  };
  assert.equal([writesOf(5), writesOf(5), writesOf(4)], [1, 0, 1]);
  bench.freeze(REWRITE_MS);
  assert.equal([writesOf(4), writesOf(4)], [1, 0]);
  partition.isInstant = false;
  writesOf(9);
  partition.timeOut();
  partition.commit();
  bench.pass(1_000);
  assert.is(writesOf(4), 1);
});

test('a reset reaches polls, and supersedes the offsets that were accepted before it', () => {
  const bench = new ClientBench();
  const poll = bench.poll('1', bench.register('1', member('a')));
  bench.call({ kind: 'reset', offsets: [write(0, 2)] });
  const synced = mustBe(poll);
  assert.equal(synced.kind === 'synced' && synced.resets, [{ ...queue(0), offset: 2 }]);
  bench.pass(500);
  bench.call({ kind: 'commit', offsets: [0, 1].map((i) => ({ ...write(i, 9), ageMs: 600 })) });
  assert.equal([bench.committed(0), bench.committed(1)], [2, 9]);
  bench.call({ kind: 'commit', offsets: [{ ...write(0, 3), ageMs: 400 }] });
  assert.is(bench.committed(0), 3);
});

test('offsets expire only after the last member has been gone for the retention time', () => {
  const bench = new ClientBench();
  const { offsetsRetentionMs } = bench.settings;
  bench.call({ kind: 'commit', offsets: [write(0, 5)] });
  bench.wallMs += 2 * offsetsRetentionMs;
  stay(bench, EXPIRY_INTERVAL_MS + POLL_MS, () => bench.register('1', member('a')));
  bench.register('1');
  bench.failover();
  bench.pass(EXPIRY_INTERVAL_MS + 500);
  assert.is(bench.committed(), 5);
  bench.wallMs += offsetsRetentionMs;
  bench.pass(EXPIRY_INTERVAL_MS + 500);
  assert.equal([bench.state(), bench.partition.content().size], ['Dead', 0]);
});

test('with members it is a stable rocketmq group that administrators cannot change', () => {
  const bench = new ClientBench();
  const { coordinator } = bench;
  bench.register('1', member('a'), member('b'));
  bench.call({ kind: 'commit', offsets: [write(0, 1, 'a'), write(1, 1, 'a')] });
  bench.lock('b', 1, 2);
  const seen: unknown[] = [];
  const summarize = ({ members }: DescribedGroup) =>
    members.map((it) => [
      it.clientId,
      it.clientHost,
      decodeAssignment(it.memberAssignment).get('t'),
    ]);
  coordinator.describe({ groupId: GROUP }, (group) => seen.push(...summarize(group)));
  coordinator.deleteGroup({ groupId: GROUP }, ({ error }) => seen.push(error));
  coordinator.deleteOffsets({ groupId: GROUP, topics: [] }, ({ error }) => seen.push(error));
  assert.equal(seen, [
    ['a', '/::1', [0]],
    ['b', '/::1', [1, 2]],
    'NON_EMPTY_GROUP',
    'NON_EMPTY_GROUP',
  ]);
  assert.is(commitError(bench.commit(0)), 'UNKNOWN_MEMBER_ID');
  assert.equal(coordinator.list({ statesFilter: [], typesFilter: ['classic'] }).groups, [
    { groupId: GROUP, protocolType: 'rocketmq', groupState: 'Stable' },
  ]);
});

test('Kafka and RocketMQ consumers take turns with a group id and its offsets', () => {
  const bench = new ClientBench();
  const { ids, generation } = bench.stable(1);
  const [memberId = ''] = ids;
  bench.commit(7, { memberId, generationId: generation });
  assert.is(bench.kindOf({ kind: 'commit', offsets: [write(0, 1)] }), 'refused');
  bench.leave([memberId, null]);
  bench.register('1', member('a'));
  bench.lock('a', 0);
  assert.is(mustBe(bench.join('')).error, 'INCONSISTENT_GROUP_PROTOCOL');
  bench.failover();
  bench.pass(REJOIN_MS);
  assert.is(mustBe(bench.join('')).error, 'COORDINATOR_LOAD_IN_PROGRESS');
  bench.call({ kind: 'unlock', clientId: 'a', queues: [queue(0)] });
  bench.stable(1);
  bench.failover();
  assert.equal([bench.clientIds(), bench.committed()], ['refused', 7]);
});

test.run();
