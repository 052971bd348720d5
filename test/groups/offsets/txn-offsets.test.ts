/** Offsets in a transaction: fencing, stability, deletion and expiry. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { EXPIRY_INTERVAL_MS } from '#src/groups/limits.js';
import { commitError, GroupBench, mustBe } from '../group-bench.js';
import { catalogAt } from '../topic-catalog.js';
import { commitInTxn, endTxn, stableOffset, type TxnCommitOptions } from './txn-calls.js';

const UNSTABLE = 'UNSTABLE_OFFSET_COMMIT';

test('an offset is unstable until its marker is committed', () => {
  const bench = new GroupBench();
  bench.commit(1);
  assert.is(commitError(commitInTxn(bench, 7, 2)), null);
  bench.partition.isInstant = false;
  endTxn(bench, 7, true);
  assert.equal([bench.committed(), stableOffset(bench), stableOffset(bench, 1)], [1, UNSTABLE, -1]);
  bench.partition.commit();
  assert.equal([bench.committed(), stableOffset(bench)], [2, 2]);
});

test('a group with only pending offsets survives a load and ends with the abort', () => {
  const bench = new GroupBench();
  commitInTxn(bench, 7, 2);
  bench.newLeader();
  assert.is(endTxn(bench, 7, false), 'NOT_LEADER');
  bench.load();
  assert.is(bench.state(), 'Empty');
  assert.is(endTxn(bench, 7, false), null);
  assert.equal([bench.state(), stableOffset(bench)], ['Dead', -1]);
});

test('a classic group fences by member, generation and instance', () => {
  const bench = new GroupBench();
  const errorOf = (as: TxnCommitOptions) => commitError(commitInTxn(bench, 7, 2, as));
  assert.is(errorOf({ generationId: 1 }), 'ILLEGAL_GENERATION');
  const { memberId, generationId } = mustBe(bench.join('', { instanceId: 'i' }));
  assert.is(errorOf({ memberId: 'old', generationId }), 'UNKNOWN_MEMBER_ID');
  assert.is(errorOf({ memberId, generationId: generationId - 1 }), 'ILLEGAL_GENERATION');
  assert.is(errorOf({ memberId: 'old', generationId, groupInstanceId: 'i' }), 'FENCED_INSTANCE_ID');
  assert.is(stableOffset(bench), -1);
  assert.is(bench.state(), 'CompletingRebalance');
  assert.is(errorOf({ memberId, generationId }), null);
  assert.is(errorOf({}), null, 'older versions name no member');
});

test('a member that leaves during the verification is fenced', () => {
  const bench = new GroupBench();
  const { memberId, generationId } = mustBe(bench.join(''));
  bench.partition.verifyTransaction = (_, done) => {
    bench.leave([memberId, null]);
    done(null);
  };
  assert.is(commitError(commitInTxn(bench, 7, 2, { memberId, generationId })), 'UNKNOWN_MEMBER_ID');
});

test('a refused producer leaves nothing behind', () => {
  const bench = new GroupBench();
  bench.partition.refusal = 'INVALID_PRODUCER_EPOCH';
  assert.is(commitError(commitInTxn(bench, 7, 2)), 'INVALID_PRODUCER_EPOCH');
  bench.partition.refusal = null;
  bench.partition.verifyTransaction = (_, done) => done('TRANSACTION_ABORTABLE');
  assert.is(commitError(commitInTxn(bench, 7, 2)), 'TRANSACTION_ABORTABLE');
  assert.equal([bench.state(), stableOffset(bench)], ['Dead', -1]);
});

test('a pending offset keeps its group and the offset before it from expiring', () => {
  const bench = new GroupBench();
  bench.settings = { ...bench.settings, offsetsRetentionMs: 1_000 };
  bench.commit(1);
  bench.commit(1, { partition: 1 });
  commitInTxn(bench, 7, 2);
  commitInTxn(bench, 7, 3, { groupId: 'new' });
  bench.pass(EXPIRY_INTERVAL_MS + 1_000);
  assert.equal([bench.committed(0), bench.committed(1)], [1, -1]);
  endTxn(bench, 7, true);
  assert.equal([bench.committed(0), bench.committed(0, 'new')], [2, 3]);
});

test('a pending offset of a deleted topic neither blocks nor reaches its successor', () => {
  const bench = new GroupBench();
  commitInTxn(bench, 7, 2);
  bench.catalog = catalogAt(2);
  bench.coordinator.topicsDeleted(new Set(['t']));
  assert.is(stableOffset(bench), -1);
  endTxn(bench, 7, true);
  assert.is(stableOffset(bench), -1);
  bench.pass(1_000);
  assert.is(bench.coordinator.active?.ledger.offsets.liveCount, 0);
});

test("removing a deleted topic's offset spares a pending offset of its successor", () => {
  const bench = new GroupBench();
  bench.commit(100);
  bench.catalog = catalogAt(2);
  commitInTxn(bench, 7, 2);
  bench.failover();
  endTxn(bench, 7, true);
  bench.pass(1_000);
  assert.is(stableOffset(bench), 2);
});

test('a hanging transaction holds the log start without causing repeated snapshots', () => {
  const bench = new GroupBench({ snapshotRecordsMin: 4 });
  bench.commit(1);
  commitInTxn(bench, 7, 2);
  for (let i = 0; i < 20; i++) bench.commit(i, { partition: 1 });
  bench.pass(60_000);
  assert.equal(bench.partition.proposals, [1]);
  bench.failover();
  endTxn(bench, 7, true);
  bench.pass(2_000);
  assert.is(bench.partition.logEndOffset - bench.partition.logStartOffset, 2);
  assert.is(stableOffset(bench), 2);
});

test.run();
