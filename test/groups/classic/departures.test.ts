/** Members that went, and coordinators that go right after them: nobody waits for who is gone. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { GroupBench, mustBe } from '../group-bench.js';

/** The group goes on with these members only, long before anybody's session ends. */
function assertRoundOf(bench: GroupBench, ids: readonly string[], generation: number): void {
  bench.pass(500);
  for (const id of ids) assert.is(bench.heartbeat(id, generation), 'REBALANCE_IN_PROGRESS');
  const joins = ids.map((id) => bench.join(id));
  const [leader] = joins.map(mustBe).filter(({ members }) => members.length > 0);
  assert.equal(leader?.members.map(({ memberId }) => memberId).sort(), [...ids].sort());
}

test('who left does not come back with the next coordinator', () => {
  const bench = new GroupBench();
  const { ids, generation } = bench.stable(4);
  const [a = '', b = '', c = '', d = ''] = ids;
  bench.leave([b, null]);
  bench.leave([d, null]);
  bench.failover();
  assertRoundOf(bench, [a, c], generation);
});

test('nor does the leader', () => {
  const bench = new GroupBench();
  const { ids, generation } = bench.stable(3);
  bench.leave([ids[0] ?? '', null]);
  bench.failover();
  assertRoundOf(bench, ids.slice(1), generation);
});

test('who went while its neighbours are being written is written after them', () => {
  const bench = new GroupBench();
  const { ids, generation } = bench.stable(4);
  const [a = '', b = '', c = '', d = ''] = ids;
  bench.partition.isInstant = false;
  for (const id of [b, c, d]) bench.leave([id, null]);
  bench.partition.commit();
  bench.partition.commit();
  bench.partition.isInstant = true;
  bench.failover();
  assertRoundOf(bench, [a], generation);
});

test('a session that ended is over for the next coordinator, too', () => {
  const bench = new GroupBench();
  const { ids, generation } = bench.stable(2);
  const [a = ''] = ids;
  bench.pass(6_000);
  assert.is(bench.heartbeat(a, generation), null);
  bench.pass(5_000);
  assert.is(bench.heartbeat(a, generation), 'REBALANCE_IN_PROGRESS');
  bench.failover();
  assertRoundOf(bench, [a], generation);
});

test.run();
