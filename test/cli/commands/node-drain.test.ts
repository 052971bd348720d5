/** Replica placement when a node is drained. */
import { drainPlan } from '#src/cli/commands/node-drain.js';
import { test } from 'uvu';
import * as assert from 'uvu/assert';

function topic(name: string, ...replicas: number[][]) {
  const partitions = replicas.map((ids, partition) => {
    return { partition, leader: ids[0] ?? -1, leaderEpoch: 1, replicas: ids, inSync: ids };
  });
  return { name, topicId: name, isInternal: false, partitions };
}

test('each replica moves to the least loaded node that lacks the partition', () => {
  const topics = [topic('a', [3, 1], [1, 2], [2, 3]), topic('b', [3])];
  assert.equal(drainPlan(topics, 3, [1, 2, 4]), [
    { topic: 'a', partition: 0, replicas: [4, 1] },
    { topic: 'a', partition: 2, replicas: [2, 4] },
    { topic: 'b', partition: 0, replicas: [1] },
  ]);
});

test('a node that holds nothing is empty already', () => {
  assert.equal(drainPlan([topic('a', [1])], 3, [1, 2]), []);
});

test('draining fails if all other nodes hold the partition', () => {
  const plan = () => drainPlan([topic('a', [1, 2, 3])], 3, [1, 2]);
  assert.throws(plan, /a-0 has 3 replicas, and no other node can take one/);
});

test.run();
