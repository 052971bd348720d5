/** Committed offsets belong to a topic id, whichever coordinator sees the topic's deletion. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { encodeOffsetKey, encodeOffsetValue } from '#src/groups/group-records.js';
import { SWEEP_STEP_OFFSETS } from '#src/groups/limits.js';
import { GROUP, GroupBench } from '../group-bench.js';
import { catalogAt, topicCreatedAt } from '../topic-catalog.js';

const FIRST = 0;
const DELETED = 1;
const SECOND = 2;

function recreate(bench: GroupBench): void {
  bench.catalog = catalogAt(SECOND);
  bench.coordinator.topicsDeleted(new Set(['t']));
}

function commitError(bench: GroupBench, ...args: Parameters<GroupBench['commit']>) {
  return bench.commit(...args).value?.topics[0]?.partitions[0]?.error;
}

/** A coordinator that is about to load offset 3 of each partition, stored without a topic id. */
function withLegacyOffsets(partitions: number): GroupBench {
  const bench = new GroupBench();
  const times = { commitTimestamp: bench.wallMs, expireTimestamp: -1 };
  const value = encodeOffsetValue({ offset: 3, leaderEpoch: -1, metadata: '', ...times });
  const keys = Array.from({ length: partitions }, (_, i) => encodeOffsetKey(GROUP, 't', i));
  const records = keys.map((key) => ({ key, value }));
  bench.partition.elect().append(records, (error) => assert.is(error, null));
  bench.newLeader();
  return bench;
}

test('deleting a topic removes its offsets from every group', () => {
  const bench = new GroupBench();
  for (const groupId of ['a', 'b']) bench.commit(3, { groupId });
  recreate(bench);
  assert.equal([bench.committed(0, 'a'), bench.committed(0, 'b')], [-1, -1]);
  assert.is(bench.partition.content().size, 0);
});

test('a deletion that no coordinator saw still removes the offsets', () => {
  for (const version of [DELETED, SECOND]) {
    const bench = new GroupBench();
    bench.commit(3);
    bench.commit(3, { partition: 1, retentionTimeMs: 60_000 });
    bench.catalog = catalogAt(version);
    bench.failover();
    assert.equal([bench.committed(0), bench.committed(1)], [-1, -1]);
    bench.pass(1_000);
    assert.is(bench.partition.content().size, 0);
  }
});

test('an offset stays hidden while its removal fails, and the removal is retried', () => {
  const bench = new GroupBench();
  bench.commit(3);
  bench.partition.refusal = 'STORAGE_FULL';
  recreate(bench);
  bench.pass(1_000);
  assert.is(bench.committed(), -1);
  bench.partition.refusal = null;
  bench.pass(1_000);
  assert.is(bench.partition.content().size, 0);
});

test('a coordinator with lagging metadata keeps the offsets of the new topic', () => {
  const bench = new GroupBench();
  recreate(bench);
  bench.commit(1);
  bench.catalog = catalogAt(FIRST);
  bench.failover();
  bench.pass(1_000);
  assert.is(commitError(bench, 9, { identity: topicCreatedAt(FIRST) }), 'UNKNOWN_TOPIC_ID');
  assert.is(bench.committed(), 1);
  bench.commit(2);
  recreate(bench);
  assert.is(bench.committed(), 2);
});

test('a commit for a deleted topic is refused', () => {
  const bench = new GroupBench();
  recreate(bench);
  assert.is(commitError(bench, 3, { identity: topicCreatedAt(FIRST) }), 'UNKNOWN_TOPIC_ID');
  assert.is(bench.committed(), -1);
});

test('a restarted node serves no offsets before it has caught up with the metadata', () => {
  const bench = new GroupBench();
  bench.commit(3);
  bench.catalog = null;
  bench.failover();
  bench.pass(1_000);
  assert.is(bench.committed(), 'COORDINATOR_LOAD_IN_PROGRESS');
  assert.is(commitError(bench, 4), 'COORDINATOR_LOAD_IN_PROGRESS');
  bench.catalog = catalogAt(FIRST);
  assert.is(bench.committed(), 3);
});

test('offsets without a topic id stay valid and are bound to the current topic', () => {
  const bench = withLegacyOffsets(SWEEP_STEP_OFFSETS + 1);
  bench.load();
  assert.is(bench.committed(SWEEP_STEP_OFFSETS), 3);
  bench.pass(1_000);
  bench.failover();
  assert.is(bench.committed(SWEEP_STEP_OFFSETS), 3);
  bench.catalog = catalogAt(SECOND);
  bench.failover();
  assert.is(bench.committed(SWEEP_STEP_OFFSETS), -1);
});

test('offsets without a topic id are removed if their topic is deleted during the load', () => {
  const bench = withLegacyOffsets(1);
  recreate(bench);
  bench.load();
  assert.is(bench.committed(), -1);
  bench.pass(1_000);
  assert.is(bench.partition.content().size, 0);
});

test.run();
