/** A queue is never trimmed past a message that some subscription may still need. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { PartitionBounds } from '#src/delivery/bounds/partition-bounds.js';
import { settledEnd } from '#src/delivery/bounds/trim-point.js';
import type { Subscription } from '#src/delivery/subscription.js';

/** Leader epoch 1 ends at offset 50, and epoch 2 at 100. */
const log = { epochEnd: (epoch: number) => ({ epoch, endOffset: 50 * epoch }) };

function endOf(knownIds: number[], floors: number[], seenLeaderEpoch = 2): number | null {
  const subscriptions = floors.map((floor, subscriptionId) => {
    return { subscriptionId, floor, seenLeaderEpoch, capacity: null };
  });
  return settledEnd(
    log,
    { subscriptions: knownIds.map((id) => ({ id }) as Subscription) },
    { subscriptions },
  );
}

test('the lowest floor counts, even of a subscription that this node does not know yet', () => {
  assert.is(endOf([0], [80, 7]), 7);
});

test('nothing is settled without subscriptions, or while one is not reported', () => {
  assert.is(endOf([], [80]), null);
  assert.is(endOf([0, 1], [80]), null);
});

test('a floor does not cover the messages that replaced a lost tail', () => {
  assert.is(endOf([0], [80], 1), 50);
});

test('a floor from an epoch that the log never had covers nothing', () => {
  const subscriptions = [{ subscriptionId: 0, floor: 40, seenLeaderEpoch: 2, capacity: null }];
  const known = { subscriptions: [{ id: 0 } as Subscription] };
  assert.is(settledEnd({ epochEnd: () => log.epochEnd(1) }, known, { subscriptions }), 0);
});

test("a seek's hold limits trims for a while, and reports one that is not committed yet", () => {
  let nowMs = 0;
  const trims: number[] = [];
  const partition = {
    log: { ...log, logStartOffset: 0, sizeBytes: 0 },
    replica: { proposeLogStart: (offset: number) => trims.push(offset) > 0 },
    lastStableOffset: 100,
  };
  const state = new PartitionBounds(partition as never, {
    monotonicMs: () => nowMs,
    wallMs: () => nowMs,
  });
  const subscriptions = [{ id: 0, policy: { deduplicationWindowMs: 0 } } as Subscription];
  const bounds = {
    isQueue: true,
    retentionMs: 0,
    bytesMax: Infinity,
    subscriptions,
    rejecting: [],
  };
  const floors = [{ subscriptionId: 0, floor: 80, seenLeaderEpoch: 2, capacity: null }];
  const report = { topicId: '', partition: 0, leaderEpoch: 1, sequence: 1, subscriptions: floors };
  assert.is(state.hold({ subscriptionId: 0, offset: 10 }), 10);
  state.onReport(report, bounds);
  assert.is(state.hold({ subscriptionId: 0, offset: 5 }), 10);
  nowMs += 5_000;
  state.onReport(report, bounds);
  assert.equal(trims, [10, 80]);
});

test.run();
