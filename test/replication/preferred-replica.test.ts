/** The preferred replica leads a new partition, even if it opens late. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ReplicaCluster } from './replica-cluster.js';

const SECOND_TICKS = 20;

test('the others wait for a preferred replica whose node is alive', () => {
  const cluster = new ReplicaCluster(3, { isLive: () => true });
  cluster.lost.add(1);
  cluster.tick(4 * SECOND_TICKS);
  assert.ok(cluster.members.every(({ told }) => !told.includes('pre-vote')));
  cluster.lost.clear();
  assert.is(cluster.elect().nodeId, 1);
});

test('the wait is limited', () => {
  const cluster = new ReplicaCluster(3, { isLive: () => true });
  cluster.lost.add(1);
  cluster.tick(8 * SECOND_TICKS);
  assert.not.equal(cluster.leader.nodeId, 1);
});

test('there is no wait if its node is down', () => {
  const cluster = new ReplicaCluster(3, { isLive: (nodeId) => nodeId !== 1 });
  cluster.lost.add(1);
  cluster.tick(2 * SECOND_TICKS);
  assert.not.equal(cluster.leader.nodeId, 1);
});

test('an existing partition is led by the first replica to campaign', () => {
  const cluster = new ReplicaCluster(3, { isLive: () => true });
  const old = cluster.elect();
  cluster.lost.add(old.nodeId);
  cluster.tick(2 * SECOND_TICKS);
  assert.not.equal(cluster.leader, old);
});

test.run();
