/** The quiescence digests of two shards, and what happens when they differ. */
import type { PartitionKey } from '#src/base/partition-key.js';
import type { LinkHeartbeat } from '#src/replication/transport/peer-frame.js';
import {
  type QuiescentState,
  QuiescenceTracker,
  type QuiescentReplica,
} from '#src/replication/quiescence-tracker.js';
import { test } from 'uvu';
import * as assert from 'uvu/assert';

const TOPIC = 'dG9waWN0b3BpY3RvcGljdA';
const SHARDS = 2;

/** The shard of one node; its peer has two, and even partitions are in the first. */
class Side {
  readonly nodeId: number;
  readonly woken: string[] = [];
  readonly groups: QuiescenceTracker;
  readonly #members = new Map<number, QuiescentReplica>();

  constructor(nodeId: number) {
    this.nodeId = nodeId;
    this.groups = new QuiescenceTracker({
      self: nodeId,
      shardAt: (_nodeId, { partition }) => partition % SHARDS,
      onWoken: (peer, groups, why) => this.woken.push(`${groups} of ${peer} ${why}`),
    });
  }

  note(partition: number, quiet: QuiescentState | null): void {
    const group: PartitionKey = { topicId: TOPIC, partition };
    const made = { group, wake: () => this.note(partition, null) };
    const member = this.#members.get(partition) ?? made;
    this.#members.set(partition, member);
    this.groups.note(member, quiet);
  }

  lead(partition: number, leaderEpoch = 1): void {
    this.note(partition, {
      leaderId: this.nodeId,
      leaderEpoch,
      notified: [1, 2].filter((id) => id !== this.nodeId),
    });
  }

  follow(leaderId: number, partition: number, leaderEpoch = 1): void {
    this.note(partition, { leaderId, leaderEpoch, notified: [] });
  }
}

/** Sends heartbeats from node 1 to node 2 on the link of the even partitions. */
function beat(from: Side, to: Side, times = 1): LinkHeartbeat {
  let said: LinkHeartbeat = { groups: 0, sum: 0, isLost: false };
  for (let i = 0; i < times; i++) {
    said = from.groups.heartbeat(to.nodeId, 0);
    to.groups.onHeartbeat(from.nodeId, 0, said);
  }
  return said;
}

test('equal sets wake no replica, whatever their order', () => {
  const [one, two] = [new Side(1), new Side(2)];
  for (const partition of [0, 2, 4, 1]) one.lead(partition, 7 + partition);
  for (const partition of [4, 1, 0, 2]) two.follow(1, partition, 7 + partition);
  assert.equal({ ...beat(one, two, 9), sum: 0 }, { groups: 3, sum: 0, isLost: false });
  assert.equal(two.woken, []);
  assert.is(two.groups.size, 4);
});

test('each difference is noticed: one too many, one too few, another epoch, another group', () => {
  const differences: ((one: Side, two: Side) => void)[] = [
    (one) => one.lead(6),
    (one) => one.note(4, null),
    (one) => one.lead(4, 2),
    (_one, two) => two.note(4, null),
    (_one, two) => two.follow(1, 6),
    (_one, two) => two.follow(3, 4),
    (one) => {
      one.note(4, null);
      one.lead(8);
    },
  ];
  for (const make of differences) {
    const [one, two] = [new Side(1), new Side(2)];
    for (const partition of [0, 2, 4]) one.lead(partition);
    for (const partition of [0, 2, 4]) two.follow(1, partition);
    beat(one, two);
    make(one, two);
    beat(one, two, 2);
    assert.equal(two.woken, [], 'a beat may cross with what it speaks of');
    beat(one, two);
    assert.is(two.woken.length, 1, make.toString());
    // The other side hears of it with the next beat, and its leaders speak again.
    assert.ok(beat(two, one).isLost);
    assert.is(one.woken.length, 1);
    assert.is(one.groups.size, 0);
    assert.not.ok(beat(two, one).isLost, 'said once');
    beat(one, two, 9);
    assert.is(two.woken.length, 1, 'they agree: nobody is quiet');
  }
});

test('transient mismatches wake no replica', () => {
  const [one, two] = [new Side(1), new Side(2)];
  for (let i = 0; i < 10; i++) {
    one.lead(0);
    beat(one, two, 2);
    two.follow(1, 0);
    beat(one, two);
    one.note(0, null);
    beat(one, two, 2);
    two.note(0, null);
    beat(one, two);
  }
  assert.equal(two.woken, []);
});

test('groups of another shard or another node stay as they are', () => {
  const [one, two] = [new Side(1), new Side(2)];
  one.lead(0);
  one.lead(1);
  two.follow(1, 1);
  two.follow(3, 0);
  beat(one, two, 3);
  assert.equal(two.woken, ['0 of 1 differ']);
  assert.is(two.groups.size, 2);
  beat(two, one);
  assert.equal(one.woken, ['1 of 2 asked to speak']);
  assert.is(one.groups.size, 1);
});

test.run();
