/** Each rule of a flow is broken by a small change to a valid history. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Flow, type FlowRules } from './flow.js';

type Outcome = 'confirmed' | 'aborted' | 'unknown';
/** `number`, `position`, and optionally `part`. */
type Delivery = readonly [number, number | null, number?];

const QOS_2: FlowRules = { id: 'Q2', isOnce: true, isOrdered: true };
const ATOMIC: FlowRules = { id: 'D12', isOnce: true, parts: 3 };
const WHOLE: Delivery[] = [0, 1, 2].map((part) => [0, part, part]);

/** Message N is sent at 10 N, and confirmed at 10 N + 5. All deliveries happen at 100. */
function flowOf(rules: FlowRules, outcomes: Outcome[], deliveries: Delivery[], dueMs = 0) {
  const found: string[] = [];
  const flow = new Flow('f', rules, (id, text) => found.push(`${id} ${text.split(': ')[1]}`));
  for (const [number, outcome] of outcomes.entries()) {
    flow.sent(number, 10 * number, dueMs);
    if (outcome === 'confirmed') flow.confirmed(number, 10 * number + 5);
    if (outcome === 'aborted') flow.aborted(number);
  }
  for (const [number, position, part = 0] of deliveries) {
    flow.received(number, { part, position, atMs: 100 });
  }
  return { flow, found };
}

function check(...args: Parameters<typeof flowOf>): string {
  const { flow, found } = flowOf(...args);
  flow.judge(true);
  return found.join();
}

const inOrder = (...numbers: number[]): Delivery[] => numbers.map((number, at) => [number, at]);

test('Q2: each confirmed message arrives once and in order', () => {
  const sent: Outcome[] = ['confirmed', 'unknown', 'confirmed'];
  assert.is(check(QOS_2, sent, inOrder(0, 2)), '');
  assert.is(check(QOS_2, sent, inOrder(0, 2, 1)), '');
  assert.is(check(QOS_2, sent, inOrder(0, 1)), 'Q2 lost');
  assert.is(check(QOS_2, sent, inOrder(0, 1, 1, 2)), 'Q2 repeated');
  assert.is(check({ ...QOS_2, isOnce: false }, sent, inOrder(0, 2, 0)), '');
  assert.is(check(QOS_2, sent, inOrder(2, 0)), 'Q2 out of order');
  assert.is(check(QOS_2, sent, inOrder(0, 2, 3)), 'K2 message 3 was never sent');
});

test('D11: a scheduled message has one offset, and is not early', () => {
  const rules: FlowRules = { ...QOS_2, id: 'D11' };
  const atOffsets = (...offsets: number[]): Delivery[] => offsets.map((offset) => [0, offset]);
  assert.is(check(rules, ['confirmed'], atOffsets(7, 7), 100), '');
  assert.is(check(rules, ['confirmed'], atOffsets(7, 8), 100), 'D11 repeated');
  assert.is(check(rules, ['confirmed'], atOffsets(7), 101), 'D11 early');
  const { flow, found } = flowOf(rules, ['confirmed'], atOffsets(7), 101);
  flow.judge(false);
  assert.equal(found, []);
});

test('D11: only a message that was confirmed before its due time keeps its order', () => {
  const rules: FlowRules = { ...QOS_2, id: 'D11' };
  assert.is(check(rules, ['confirmed', 'confirmed'], inOrder(1, 0), 16), 'D11 out of order');
  assert.is(check(rules, ['confirmed', 'confirmed'], inOrder(1, 0), 15), '');
});

test('D12: a transaction takes effect once and in full, or not at all', () => {
  assert.is(check(ATOMIC, ['confirmed', 'unknown', 'aborted'], WHOLE), '');
  assert.is(check(ATOMIC, ['unknown'], [...WHOLE, [0, null, 2]]), '');
  assert.is(check(ATOMIC, ['confirmed'], []), 'D12 lost');
  assert.is(check(ATOMIC, ['unknown'], WHOLE.slice(1)), 'D12 delivered in part');
  assert.is(check(ATOMIC, ['aborted'], WHOLE), 'D12 delivered after its abort');
  assert.is(check(ATOMIC, ['confirmed'], [...WHOLE, [0, 3, 2]]), 'D12 repeated');
  assert.is(check(ATOMIC, ['confirmed'], WHOLE.with(0, [0, 9, 0])), 'D12 parts out of order');
});

test('a backlog has reached the confirmation of its oldest undelivered message', () => {
  const { flow } = flowOf(ATOMIC, ['confirmed', 'unknown', 'confirmed'], WHOLE.slice(0, 2));
  assert.equal([flow.deliveredUntilMs(0), flow.deliveredUntilMs(2)], [25, 5]);
  flow.received(2, { part: 0, position: null, atMs: 100 });
  assert.is(flow.deliveredUntilMs(0), Infinity);
  assert.is(flow.deliveredCount, 0);
});

test.run();
