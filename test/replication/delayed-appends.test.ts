/** Delayed appends to followers that the quorum does not need. */
import { APPEND_DELAY_MS, DelayedAppends, ROUNDS_MAX } from '#src/replication/delayed-appends.js';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { HandClock } from '../log/support.js';
import { append, type Member, ReplicaCluster } from './replica-cluster.js';

/** A caught-up cluster, its leader, and the followers in replica order. */
function settled(size: number): { cluster: ReplicaCluster; leader: Member; others: Member[] } {
  const cluster = new ReplicaCluster(size, { areSparesHeld: true });
  const leader = cluster.elect();
  cluster.sendDelayedAppends();
  cluster.tick(3);
  return { cluster, leader, others: cluster.members.filter((member) => member !== leader) };
}

function ends(members: readonly Member[]): number[] {
  return members.map(({ log }) => log.logEnd.offset);
}

test('a majority gets a batch at once, and the others after a delay', () => {
  const { cluster, leader, others } = settled(5);
  for (const text of ['a', 'b', 'c']) {
    append(leader, text);
    cluster.run();
  }
  assert.is(leader.replica.highWatermark, 3);
  assert.equal(ends(others), [3, 3, 0, 0]);
  cluster.sendDelayedAppends();
  cluster.sendDelayedAppends();
  assert.equal(ends(others), [3, 3, 3, 3]);
});

/** Appends two batches, one after the other, and ends the round. */
function busyRound(cluster: ReplicaCluster, leader: Member, text = 'a'): void {
  for (let i = 0; i < 2; i++) {
    append(leader, text);
    cluster.run();
  }
  cluster.sendDelayedAppends();
}

test('a steady stream reaches a spare in few appends, and at once if its batches are large', () => {
  const { cluster, leader, others } = settled(3);
  const seen = new Set<number | undefined>();
  for (let round = 1; round <= 2 * ROUNDS_MAX; round++) {
    busyRound(cluster, leader);
    const [needed = 0, spare = 0] = ends(others);
    assert.ok(needed - spare < 2 * ROUNDS_MAX);
    seen.add(spare);
  }
  assert.is(seen.size, 3);
  busyRound(cluster, leader, 'x'.repeat(100_000));
  assert.is(new Set(ends(others)).size, 1);
});

test('a follower that fails during a steady stream delays commits by at most two rounds', () => {
  const { cluster, leader, others } = settled(3);
  busyRound(cluster, leader);
  cluster.lost.add((others[0] as Member).nodeId);
  busyRound(cluster, leader);
  busyRound(cluster, leader);
  assert.is(leader.replica.highWatermark, 6);
});

test('no append is delayed when an earlier voter is down', () => {
  const { cluster, leader, others } = settled(3);
  const [first, last] = others as [Member, Member];
  cluster.lost.add(first.nodeId);
  leader.replica.onLinkDown(first.nodeId);
  append(leader, 'a');
  cluster.run();
  assert.is(leader.replica.highWatermark, 1);
  assert.equal(ends([first, last]), [0, 1]);
});

test('a silently failed follower delays a commit until the next round', () => {
  const { cluster, leader, others } = settled(3);
  cluster.lost.add((others[0] as Member).nodeId);
  append(leader, 'a');
  cluster.run();
  assert.is(leader.replica.highWatermark, 0);
  cluster.sendDelayedAppends();
  assert.is(leader.replica.highWatermark, 1);
});

test('no voter is spare when producers wait for all', () => {
  const { cluster, leader, others } = settled(3);
  leader.replica.setMinInSync(3);
  append(leader, 'a');
  cluster.run();
  assert.equal(ends(others), [1, 1]);
});

test('all leaders of a shard share one timer', () => {
  const clock = new HandClock();
  const wanted: number[] = [];
  const told: string[] = [];
  const rounds = new DelayedAppends({ clock, wantTurn: (afterMs) => wanted.push(afterMs) });
  const a = { mayDelayLonger: () => false, sendDelayedAppends: () => told.push('a') };
  const b = { mayDelayLonger: () => false, sendDelayedAppends: () => told.push('b') };
  rounds.hold(a);
  clock.nowMs += APPEND_DELAY_MS - 1;
  rounds.hold(b);
  rounds.hold(a);
  rounds.sendDue();
  assert.equal(told, []);
  clock.nowMs += 1;
  rounds.sendDue();
  rounds.sendDue();
  assert.equal(told, ['a', 'b']);
  assert.is(wanted.length, 1);
  assert.ok((wanted[0] ?? 0) > APPEND_DELAY_MS, 'alarms ring early');
});

test.run();
