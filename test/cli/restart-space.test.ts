/** When low disks make `lograft restart` refuse. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { Observed } from '#src/cli/cluster/cluster-status.js';
import type { PartitionStatus } from '#src/cli/cluster/node-status.js';
import { checkSpaceWithout } from '#src/cli/cluster/restart-space.js';

const FIVE = [1, 2, 3, 4, 5];

function restartFirst(replicas: number[], low: number[], configs = {}): void {
  const partitions = [{ partition: 0, replicas } as unknown as PartitionStatus];
  const observed = FIVE.map(
    (id) => ({ summary: { id }, response: { isDiskLow: low.includes(id) } }) as Observed,
  );
  checkSpaceWithout(1, [{ name: 'q', topicId: 't', configs, partitions }], observed);
}

test('a node that a working partition needs for its space is not restarted', () => {
  assert.throws(() => restartFirst([1, 2, 3], [3]), /node 1 while node 3 is low.* q-0 /);
  assert.throws(() => restartFirst(FIVE, [4, 5]), /node 4, 5 is low/);
  assert.throws(() => restartFirst(FIVE, [5], { 'min.insync.replicas': '4' }), /node 5 is low/);
});

test('a restart goes ahead if low disks make it no worse', () => {
  for (const low of [[], [1], [4], [2, 3], [1, 2, 3]]) restartFirst([1, 2, 3], low);
  restartFirst(FIVE, [5]);
  restartFirst([2, 3, 4], [3]);
  restartFirst([1], [3]);
  restartFirst([1, 2], [3]);
});

test.run();
