/** The bound on buffered trace events, and their retries. */
import { setImmediate } from 'node:timers/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { EventWriter } from '#src/delivery/trace/event-writer.js';

function fixture() {
  const timers: (() => void)[] = [];
  const world = { isAvailable: false, isTraced: true, appends: 0, written: 0, lost: 0 };
  const writer = new EventWriter({
    clock: {
      wallMs: () => 0,
      after: (_ms, run) => {
        timers.push(run);
        return () => {};
      },
    },
    historyOf: (topicId) => (world.isTraced ? `history of ${topicId}` : undefined),
    append: async () => {
      world.appends += 1;
      return world.isAvailable;
    },
    count: (result, events) => {
      world[result] += events;
    },
  });
  const add = (topicId: string, count: number): void => {
    const notes = [{ kind: 'acked', baseOffset: 0, count, attempt: 1 } as const];
    const subscription = 's'.repeat(4_000);
    writer.add({ topicId, partition: 0, subscription, leaderEpoch: 1, timestamp: 0, notes });
  };
  const fireTimers = async (): Promise<void> => {
    for (const run of timers.splice(0)) run();
    await setImmediate();
  };
  return { world, add, fireTimers, timers };
}

test('an unavailable history loses what exceeds its share, and gets the rest later', async () => {
  const { world, add, fireTimers } = fixture();
  add('a', 1e9);
  await fireTimers();
  const { lost } = world;
  assert.ok(lost > 0.99e9 && lost < 1e9);
  add('b', 10);
  assert.equal([world.lost, world.written], [lost, 0]);
  world.isAvailable = true;
  await fireTimers();
  assert.is(world.written + world.lost, 1e9 + 10);
  add('a', 1);
  assert.is(world.lost, lost);
});

test('retries end when tracing is turned off', async () => {
  const { world, add, fireTimers, timers } = fixture();
  add('a', 1);
  await fireTimers();
  world.isTraced = false;
  await fireTimers();
  assert.equal([world.appends, timers.length], [1, 0]);
});

test.run();
