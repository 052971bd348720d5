/** Consumer priorities, round robin and short TTLs in the dispatcher. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { Leased } from '#src/delivery/dispatcher-calls.js';
import { Harness, leaseRequest, offsetsOf, RELEASE } from './harness.js';

/** Starts a long poll, and returns a function that reads its offsets. */
function poll(h: Harness, consumerId: string, countMax: number, priority = 0) {
  const turn = { priority, readySinceMs: h.nowMs };
  const owner = { consumerId, process: null };
  const { responses } = h.start('lease', leaseRequest({ owner, countMax, waitMs: 30_000, turn }));
  h.drain();
  return () => {
    h.drain();
    return responses.flatMap((response) => offsetsOf((response as Leased).runs));
  };
}

test('a lower priority gets only what exceeds the credit of a higher one', () => {
  const h = new Harness();
  const low = poll(h, 'low', 10, -1);
  const high = poll(h, 'high', 3, 5);
  h.publishPlain(1);
  assert.equal(high(), [0]);
  h.publishPlain(4);
  assert.equal(low(), []);
  assert.equal(poll(h, 'high', 2, 5)(), [1, 2]);
  assert.equal(low(), [3, 4]);
});

test('a consumer that does not ask again delays the others briefly, and a get not at all', () => {
  const h = new Harness();
  const low = poll(h, 'low', 10);
  const high = poll(h, 'high', 3, 5);
  h.publishPlain(1);
  assert.equal(high(), [0]);
  h.publishPlain(2);
  assert.equal(h.lease({ countMax: 1 }), [1]);
  h.advance(500);
  assert.equal(low(), [2]);
});

test('a burst is shared with a consumer that is between two requests', () => {
  const h = new Harness();
  const [a, b] = [poll(h, 'a', 100), poll(h, 'b', 100)];
  h.publishPlain(1);
  assert.equal(a(), [0]);
  h.publishPlain(9);
  assert.equal(b(), []);
  assert.equal(poll(h, 'a', 99)(), [2, 4, 6, 8]);
  assert.equal(b(), [1, 3, 5, 7, 9]);
});

test('a few messages are dealt singly, within the credit of each consumer', () => {
  const h = new Harness();
  const [a, b, c] = [poll(h, 'a', 100), poll(h, 'b', 2), poll(h, 'c', 100)];
  h.publishPlain(10);
  assert.equal(a(), [0, 3, 6, 8]);
  assert.equal(b(), [1, 4]);
  assert.equal(c(), [2, 5, 7, 9]);
});

test('many messages are dealt in blocks', () => {
  const h = new Harness();
  const [a, b] = [poll(h, 'a', 100), poll(h, 'b', 100)];
  h.publishPlain(80);
  const offsets = Array.from({ length: 80 }, (_, i) => i);
  assert.equal([a(), b()], [offsets.slice(0, 40), offsets.slice(40)]);
});

test('a TTL of 0 delivers only what a consumer was ready for', () => {
  const h = new Harness({ ttlMs: 0 });
  h.publishPlain(1);
  h.tick(1);
  const waiting = poll(h, 'a', 2);
  h.publishPlain(3);
  h.tick(20);
  assert.equal(waiting(), [1, 2]);
  h.settle(1, RELEASE);
  assert.equal(h.lease(), []);
  assert.is(h.stats.totals.expired, 3);
});

test.run();
