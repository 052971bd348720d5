/** Leadership goes back to the preferred node, but not again and again to one that loses it. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { ClusterImage } from '#src/control/image/image.js';
import { LeaderTable } from '#src/control/image/leader-table.js';
import { LeaderBalancer } from '#src/broker/node/leader-balancer.js';
import { StableNodes } from '#src/broker/node/stable-nodes.js';
import { defaultSettings } from '#src/config/settings.js';

const TOPIC_ID = 'dG9waWNpZHRvcGljaWQxMg';

/** Node 2 is the preferred leader of all partitions. */
function makeImage(incarnation = 'first', isFenced = false, partitions = 2): ClusterImage {
  const broker = { nodeId: 2, incarnation, isFenced };
  const replicas = [2, 1].map((nodeId) => ({ nodeId, directoryId: `directory-${nodeId}` }));
  const topic = {
    topicId: TOPIC_ID,
    partitions: Array.from({ length: partitions }, (_, partition) => ({ partition, replicas })),
  };
  return {
    brokers: new Map([[2, broker]]),
    topicsById: new Map([[TOPIC_ID, topic]]),
  } as unknown as ClusterImage;
}

test('a node that was away, or has no room, is given leaders only some time later', () => {
  let nowMs = 0;
  let hasFreeSpace = true;
  let asked = 0;
  const clock = { monotonicMs: () => nowMs, wallMs: () => nowMs };
  const steady = new StableNodes(clock);
  const balancer = new LeaderBalancer({
    self: 1,
    clock,
    settings: defaultSettings(),
    steady,
    hasFreeSpace: () => hasFreeSpace,
    transfer: () => {
      asked += 1;
    },
  });
  const table = new LeaderTable();
  const entry = { topicId: TOPIC_ID, leaderId: 1, leaderEpoch: 1, inSync: [1, 2], version: 1 };
  table.merge([0, 1].map((partition) => ({ ...entry, partition })));
  const askedAt = (atMs: number, image: ClusterImage): number => {
    nowMs = atMs;
    asked = 0;
    balancer.tick(image, table);
    return asked;
  };
  const first = makeImage();
  steady.onImage(first);
  assert.is(askedAt(2_900, first), 0, 'live for too short a time');
  hasFreeSpace = false;
  assert.is(askedAt(10_000, first), 0, 'no room');
  hasFreeSpace = true;
  // It restarted so fast that nobody fenced it.
  const second = makeImage('second');
  nowMs = 14_000;
  steady.onImage(second);
  assert.is(askedAt(16_900, second), 0, 'restarted');
  assert.is(askedAt(22_000, second), 2);
  steady.onImage(makeImage('second', true));
  nowMs = 100_000;
  steady.onImage(second);
  assert.is(askedAt(102_900, second), 0, 'was fenced');
  assert.is(askedAt(108_000, second), 2);
});

test('a partition that comes back is kept longer each time, the others go on', () => {
  let nowMs = 0;
  const asked: string[] = [];
  const clock = { monotonicMs: () => nowMs, wallMs: () => nowMs };
  const steady = new StableNodes(clock);
  const balancer = new LeaderBalancer({
    self: 1,
    clock,
    settings: defaultSettings(),
    steady,
    hasFreeSpace: () => true,
    transfer: ({ partition }) => asked.push(`${nowMs / 1_000}:${partition}`),
  });
  const image = makeImage();
  const table = new LeaderTable();
  const lead = (partition: number, leaderEpoch: number, leaderId: number): void => {
    const entry = { topicId: TOPIC_ID, partition, leaderId, leaderEpoch, inSync: [1, 2] };
    table.merge([{ ...entry, version: leaderEpoch }]);
  };
  steady.onImage(image);
  // Partition 0 stays here whatever is asked; partition 1 goes at once, and is back much later.
  lead(0, 1, 1);
  lead(1, 1, 1);
  for (nowMs = 5_000; nowMs <= 200_000; nowMs += 1_000) {
    balancer.tick(image, table);
    if (nowMs === 6_000) lead(1, 2, 2);
    if (nowMs === 150_000) lead(1, 3, 1);
  }
  assert.equal(
    asked.filter((one) => one.endsWith(':0')),
    ['5:0', '10:0', '20:0', '40:0', '80:0', '140:0', '200:0'],
  );
  assert.equal(
    asked.filter((one) => one.endsWith(':1')),
    ['5:1', '155:1', '160:1', '170:1', '190:1'],
  );
});

test('of many partitions a few move at a time, one portion soon after the other', () => {
  let nowMs = 0;
  const asked: number[] = [];
  const clock = { monotonicMs: () => nowMs, wallMs: () => nowMs };
  const steady = new StableNodes(clock);
  const image = makeImage('first', false, 40);
  const table = new LeaderTable();
  const entry = { topicId: TOPIC_ID, leaderEpoch: 1, inSync: [1, 2], version: 1 };
  table.merge(Array.from({ length: 40 }, (_, partition) => ({ ...entry, partition, leaderId: 1 })));
  const balancer = new LeaderBalancer({
    ...{ self: 1, clock, settings: defaultSettings(), steady, hasFreeSpace: () => true },
    transfer: ({ partition }) => {
      asked.push(nowMs);
      table.merge([{ ...entry, partition, leaderId: 2, leaderEpoch: 2, version: 2 }]);
    },
  });
  steady.onImage(image);
  for (nowMs = 5_000; nowMs <= 20_000; nowMs += 50) balancer.tick(image, table);
  const portions = [5_000, 5_500, 6_000].map((atMs) => asked.filter((ms) => ms === atMs).length);
  assert.equal([asked.length, ...portions], [40, 16, 16, 8]);
});

test.run();
