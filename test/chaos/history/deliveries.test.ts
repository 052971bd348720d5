/** Each invariant is broken by a small change to a valid history. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { sumAudits } from '#src/delivery/sum-audits.js';
import {
  checkAudit,
  checkDeliveries,
  type Delivery,
  type MessageHistory,
  type SubscriptionHistory,
} from './deliveries.js';

function got(attempt: number, receivedMs: number, change: Partial<Delivery> = {}): Delivery {
  const times = { requestedMs: null, receivedMs, settleMs: receivedMs + 10 };
  const flags = { isConfirmed: false, isHeldInFailover: false };
  return { consumer: 'c', attempt, action: 'ack', ...times, ...flags, ...change };
}

function message(deliveries: Delivery[], change: Partial<MessageHistory> = {}): MessageHistory {
  const times = { sentMs: 0, dueMs: 0, confirmedMs: 1, commitMs: null };
  const attributes = { id: 'm', orderKey: null, hasTtl: false };
  return { ...attributes, ...times, deliveries, deadLetters: [], ...change };
}

function idsOf(messages: MessageHistory[], change: Partial<SubscriptionHistory> = {}): string {
  const history = { leaseMs: 1_000, deliveryLimit: 3, faults: [], unsettledCount: 0, messages };
  const ids = new Set<string>();
  checkDeliveries({ ...history, ...change }, (id) => ids.add(id));
  return [...ids].join();
}

const check = (...args: Parameters<typeof message>): string => idsOf([message(...args)]);
const dead = (reason: string, attempts: number, copies = 1) => ({
  deadLetters: Array.from({ length: copies }, () => ({ reason, attempts })),
});
const during = (kind: string) => ({ faults: [{ kind, startMs: 0, endMs: 55_000 }] });
const REJECTED = got(1, 10, { action: 'reject' });

test('D1: a confirmed message is acked, or dead-lettered for a cause', () => {
  assert.is(check([], { confirmedMs: Infinity }), '');
  assert.is(check([]), 'D1');
  assert.is(check([got(1, 10), got(2, 30, { action: 'release' })]), 'D1');
  assert.is(check([REJECTED], dead('rejected', 1)), '');
  assert.is(check([REJECTED]), 'D1');
  assert.is(check([], dead('exhausted', 3)), '');
  assert.is(check([], { ...dead('expired', 0), hasTtl: true }), '');
  for (const reason of ['rejected', 'exhausted', 'expired']) {
    assert.is(check([], dead(reason, 2)), 'D1');
  }
});

test('D2: nothing follows a confirmed ack or a dead letter', () => {
  assert.is(check([got(1, 10), got(2, 30)]), '');
  assert.is(check([got(1, 10, { isConfirmed: true }), got(2, 30)]), 'D2');
  assert.is(check([got(3, 10, { isConfirmed: true })], dead('exhausted', 3)), 'D2');
  assert.is(check([REJECTED], dead('rejected', 1, 2)), 'D2');
});

test('D3: leases do not overlap', () => {
  const held = got(1, 10, { requestedMs: 5, settleMs: 2_000, action: 'release' });
  assert.is(check([held, got(2, 1_005)]), '');
  assert.is(check([held, got(2, 1_004)]), 'D3');
  assert.is(check([{ ...held, isConfirmed: true }, got(2, 1_005)]), 'D3');
});

test('D3: a lease survives the failover of its dispatcher', () => {
  const held = got(1, 10, { isHeldInFailover: true });
  assert.is(check([{ ...held, action: 'release' }, got(2, 30)]), '');
  assert.is(check([{ ...held, action: 'release' }, got(2, 15)]), 'D3');
  assert.is(check([held, got(2, 30)]), 'D3');
});

test('D4: only a clock jump excuses an early delivery', () => {
  const early = [message([got(1, 99)], { dueMs: 100 })];
  assert.is(check([got(1, 100)], { dueMs: 100 }), '');
  assert.is(idsOf(early, during('clock')), '');
  assert.is(idsOf(early, during('kill')), 'D4');
});

test('D5: a message waits for one of its key that was confirmed before it was sent', () => {
  const first = message([got(1, 10, { action: 'release' }), got(2, 50)], { orderKey: 'a' });
  const next = (receivedMs: number, orderKey: string, sentMs: number) =>
    idsOf([first, message([got(1, receivedMs)], { orderKey, sentMs })]);
  assert.equal([next(60, 'a', 2), next(30, 'b', 2), next(30, 'a', 0)], ['', '', '']);
  assert.is(next(30, 'a', 2), 'D5');
});

test('D6: attempts increase, though they may arrive out of order', () => {
  assert.is(check([got(2, 2_000), got(1, 3_000, { requestedMs: 5 })]), '');
  assert.is(check([got(2, 2_000), got(1, 3_000, { requestedMs: 2_500 })]), 'D6');
  assert.is(check([got(1, 10), got(1, 30)]), 'D6');
  assert.is(check([REJECTED], dead('rejected', 0)), 'D6');
});

test('D7: a half message is visible only after its commit', () => {
  assert.is(check([got(1, 10)], { commitMs: 10 }), '');
  assert.is(check([got(1, 10)], { commitMs: 11 }), 'D7');
  const rolledBack = { commitMs: Infinity, confirmedMs: Infinity, hasTtl: true };
  assert.is(check([got(1, 10)], rolledBack), 'D7');
  assert.is(check([], { ...rolledBack, ...dead('expired', 0) }), 'D7');
});

test('D8: a due message waits for a bounded time outside faults', () => {
  assert.is(idsOf([message([got(1, 60_000)])], during('kill-all')), '');
  assert.is(check([got(1, 60_000)]), 'D8');
  assert.is(idsOf([message([])], { unsettledCount: 1 }), 'D8');
});

test('D9: the audit adds up, and counts what the clients saw', () => {
  const messages = [
    message([got(1, 10, { isConfirmed: true })]),
    message([], dead('exhausted', 3)),
  ];
  const audited = (
    stored: number,
    acked: number,
    deadLettered: number,
    unaccounted = 0,
  ): string => {
    const empty = sumAudits([]);
    const outcomes = { ...empty.outcomes, acked, deadLettered };
    const ids: string[] = [];
    checkAudit(messages, { ...empty, stored, outcomes, unaccounted }, (id) => ids.push(id));
    return ids.join();
  };
  assert.is(audited(2, 1, 1), '');
  for (const ids of [audited(2, 1, 1, 1), audited(3, 1, 1), audited(2, 0, 2), audited(2, 2, 0)]) {
    assert.is(ids, 'D9');
  }
});

test.run();
