/** Ids that were given out and what becomes of them, told by a coordinator with a fake clock. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { GROUP, GroupBench, mustBe } from '../group-bench.js';

const NEWCOMER = { requireKnownMemberId: true, sessionMs: 20_000 };

test('a round does not stand still for an id that its client never heard', () => {
  const bench = new GroupBench();
  const { ids, generation } = bench.stable(1, { sessionMs: 20_000 });
  const [first = ''] = ids;
  // The connection is cut with the answer on it: the client asks for an id again.
  const lost = mustBe(bench.join('', NEWCOMER));
  const heard = mustBe(bench.join('', NEWCOMER));
  const second = bench.join(heard.memberId);
  assert.is(bench.heartbeat(first, generation), 'REBALANCE_IN_PROGRESS');
  const rejoined = bench.join(first);
  assert.is(rejoined.value, null, 'somebody may be on the way');
  bench.pass(1_000);
  assert.is(mustBe(rejoined).members.length, 2);
  assert.is(mustBe(second).error, null);
  const late = bench.join(lost.memberId);
  const again = [first, heard.memberId].map((memberId) => bench.join(memberId));
  const errors = [...again, late].map((answer) => mustBe(answer).error);
  assert.equal(errors, [null, null, null], 'it was only slow, and begins another round');
});

test('members that start together share a round', () => {
  const bench = new GroupBench();
  const { ids } = bench.stable(1);
  const newcomers = [1, 2].map(() => mustBe(bench.join('', NEWCOMER)).memberId);
  const [second = '', third = ''] = newcomers;
  const joins = [bench.join(second), bench.join(ids[0] ?? '')];
  bench.pass(500);
  assert.equal(
    joins.map(({ value }) => value),
    [null, null],
  );
  joins.push(bench.join(third));
  assert.is(new Set(joins.map((join) => mustBe(join).generationId)).size, 1);
});

test('an id that was given out and not used is forgotten after the session timeout', () => {
  const bench = new GroupBench();
  const { memberId } = mustBe(bench.join('', { requireKnownMemberId: true, sessionMs: 6_000 }));
  bench.pass(6_500);
  assert.is(mustBe(bench.join(memberId)).error, 'UNKNOWN_MEMBER_ID');
  assert.is(bench.coordinator.active?.groups.size, 0, 'and so is the group');
});

test('an id that is still pending can leave, and nobody else is disturbed', () => {
  const bench = new GroupBench();
  bench.stable(1);
  const { memberId } = mustBe(bench.join('', { requireKnownMemberId: true }));
  assert.is(bench.leave([memberId, null]).members[0]?.error, null);
  assert.is(bench.state(), 'Stable');
});

test('a group in which nobody ever was can be deleted, whoever has an id for it', () => {
  const bench = new GroupBench();
  const { memberId } = mustBe(bench.join('', NEWCOMER));
  const errors: unknown[] = [];
  bench.coordinator.deleteGroup({ groupId: GROUP }, ({ error }) => errors.push(error));
  assert.equal(errors, [null]);
  assert.is(mustBe(bench.join(memberId)).error, 'UNKNOWN_MEMBER_ID', 'it asks for another');
});

test.run();
