/** A queue is never trimmed past a message that some subscription may still need. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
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

test.run();
