/** The election timeline: how wins become events, and how nodes share them. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { METADATA_TOPIC } from '#src/base/partition-key.js';
import {
  ElectionTimeline,
  isElectionsMessage,
  type Win,
} from '#src/broker/monitor/election-timeline.js';

function threeNodes() {
  const time = { nowMs: 1_000_000 };
  const clock = { wallMs: () => time.nowMs, monotonicMs: () => time.nowMs };
  const nodes = new Map<number, ElectionTimeline>();
  const node = (id: number) => nodes.get(id) as ElectionTimeline;
  const start = (self: number): void => {
    const send = (to: number, message: unknown): void => {
      const received = structuredClone(message);
      assert.ok(isElectionsMessage(received));
      node(to).onMessage(received);
    };
    const peers = () => [...nodes.keys()].filter((id) => id !== self);
    nodes.set(self, new ElectionTimeline({ self, clock, peers, send }));
  };
  const win = (id: number, count: number, reason: Win['reason'], topic = 'orders'): void => {
    const wins = Array.from({ length: count }, (_, partition) => ({ topic, partition }));
    node(id).record(wins.map((won) => ({ ...won, leaderEpoch: 2, reason })));
    node(id).tick();
  };
  for (const id of [1, 2, 3]) start(id);
  return { time, node, start, win };
}

test('a failover of thousands of partitions is one event on every node', () => {
  const { time, node, win } = threeNodes();
  win(2, 1, 'link-closed', METADATA_TOPIC);
  for (let step = 0; step < 4; step++) {
    time.nowMs += 1_500;
    win(2, 500, 'link-closed');
    win(3, 300, 'link-closed');
  }
  win(3, 7, 'timeout');
  const [partitions, metadata, ...rest] = node(1).events();
  assert.equal(rest, []);
  assert.equal(
    { ...partitions, elections: partitions?.elections.length },
    {
      group: 'partitions',
      firstMs: 1_001_500,
      lastMs: 1_006_000,
      reason: 'link-closed',
      count: 3_207,
      winners: [
        { nodeId: 2, count: 2_000 },
        { nodeId: 3, count: 1_207 },
      ],
      elections: 5,
    },
  );
  assert.equal(metadata?.elections, [
    { topic: METADATA_TOPIC, partition: 0, leaderEpoch: 2, leaderId: 2 },
  ]);
  assert.equal(node(3).events(), node(1).events());
});

test('another cause, a pause or another controller starts a new event', () => {
  const { time, node, win } = threeNodes();
  win(1, 3, 'link-silent');
  time.nowMs += 10;
  win(1, 2, 'transfer');
  time.nowMs += 5_000;
  win(1, 1, 'link-silent');
  for (const id of [2, 2]) {
    time.nowMs += 10;
    win(id, 1, 'timeout', METADATA_TOPIC);
  }
  const shown = node(3)
    .events()
    .map(({ group, reason, count }) => `${group} ${reason} ${count}`);
  assert.equal(shown, [
    'metadata timeout 1',
    'metadata timeout 1',
    'partitions link-silent 1',
    'partitions transfer 2',
    'partitions link-silent 3',
  ]);
});

test('the history is bounded, keeps a failover among new topics, and survives a restart', () => {
  const { time, node, start, win } = threeNodes();
  win(1, 4, 'link-closed');
  for (let topic = 0; topic < 500; topic++) {
    time.nowMs += 3_000;
    win(2, 1, 'start');
  }
  const before = node(1).events();
  assert.is(before.length, 61);
  assert.is(before.at(-1)?.reason, 'link-closed');
  start(1);
  node(2).onLinkUp(1);
  node(3).onLinkUp(1);
  assert.equal(node(1).events(), before);
});

test('a malformed message is not accepted', () => {
  assert.not(isElectionsMessage({ kind: 'elections', bursts: [{ id: 'a' }] }));
  assert.not(isElectionsMessage({ kind: 'leaders', bursts: [] }));
});

test.run();
