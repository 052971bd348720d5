/** The dispatcher's behaviour, one rule at a time. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { LEASE_GRACE_MS, WRITE_DELAY_MS_MAX } from '#src/delivery/dispatcher/limits.js';
import { decodeRecord, STATE_KEY } from '#src/delivery/dispatcher/state-records.js';
import type { Leased } from '#src/delivery/dispatcher-calls.js';
import { BODY_BYTES } from './fake-source.js';
import { ACK, Harness, leaseRequest, offsetsOf, REJECT, RELEASE } from './harness.js';

const process = { nodeId: 2, incarnation: 'i', metadataOffset: 10 };
const leasedBy = ({ responses }: { responses: unknown[] }) =>
  responses.map((response) => offsetsOf((response as Leased).runs));
const movedOffsets = (h: Harness) => h.moved.map(({ offset }) => offset);

test('the calls of one iteration are one record, and wait for its commit', () => {
  const h = new Harness();
  h.publishPlain(4);
  h.drain();
  h.partition.isInstant = false;
  const calls = [1, 3].map((countMax) => h.start('lease', leaseRequest({ countMax })));
  h.drain();
  assert.equal([h.partition.uncommitted, calls.map(leasedBy)], [1, [[], []]]);
  h.partition.commit();
  assert.equal(calls.map(leasedBy), [[[0]], [[1, 2, 3]]]);
});

test('an ack shares the commit of the lease that comes with it, unless the source is slow', () => {
  const h = new Harness();
  const ackAndLease = (baseOffset: number) => {
    const run = { baseOffset, count: 1, attempt: 1, generation: 0 };
    const items = [{ run, disposition: ACK }];
    const ack = h.start('settle', { consumerId: 'a', items, isRetry: false });
    const lease = h.start('lease', leaseRequest({ countMax: 1 }));
    h.drain();
    return [ack.responses, leasedBy(lease)];
  };
  h.publishPlain(3);
  h.lease({ countMax: 1 });
  const batchCount = h.partition.batches.length;
  assert.equal(ackAndLease(0), [[['ok']], [[1]]]);
  assert.is(h.partition.batches.length, batchCount + 1);

  h.source.isWaiting = () => true;
  const [acks] = ackAndLease(1);
  assert.equal(acks, []);
  h.advance(WRITE_DELAY_MS_MAX);
  assert.equal(acks, [['ok']]);
});

test('only the holder settles a lease, and only once', () => {
  const h = new Harness();
  h.publishPlain(4);
  assert.equal(h.lease({ bytesMax: 1 }), [0]);
  assert.equal(h.lease({ bytesMax: 2.5 * BODY_BYTES }), [1, 2]);
  assert.is(h.settle(1, ACK, { consumerId: 'b' }), 'foreign');
  assert.is(h.settle(1, ACK, { attempt: 2 }), 'stale');
  assert.is(h.settle(1, ACK), 'ok');
  assert.is(h.settle(0, ACK, { count: 3 }), 'stale');
  assert.is(h.report?.floor, 0);
  assert.is(h.settle(0, ACK, { count: 3, isRetry: true }), 'ok');
  assert.equal([h.report?.floor, h.stats.totals.acked], [3, 3]);
});

test('long polls share new messages in order of arrival, and end when cancelled', () => {
  const h = new Harness();
  const polls = [0, 1, 2].map(() => h.start('lease', leaseRequest({ waitMs: 9_000 })));
  h.advance(100);
  polls[1]?.cancel();
  h.publishPlain(3);
  h.drain();
  assert.equal(polls.map(leasedBy), [[[0, 1]], [[]], [[2]]]);
});

test('retries follow the delays, and end as a dead letter', () => {
  const h = new Harness({ retryDelaysMs: [100, 700], attemptsMax: 4, deadLetterTopic: 'dead' });
  h.publishPlain(1);
  h.lease();
  for (const [i, delayMs] of [100, 700, 700].entries()) {
    h.settle(0, RELEASE, { attempt: i + 1 });
    const poll = h.start('lease', leaseRequest({ waitMs: 9_000, leaseMs: 50 }));
    h.advance(delayMs - 1);
    assert.equal(leasedBy(poll), []);
    h.advance(1);
    assert.equal(leasedBy(poll), [[0]]);
  }
  h.advance(50);
  const cause = {
    kind: 'dead-letter',
    topic: 'dead',
    subscription: 'work',
    reason: 'exhausted',
    detail: 'the lease timed out',
    attempts: 4,
  };
  assert.equal(h.moved, [{ offset: 0, cause }]);
});

test('a lease outlives a failover by the grace period, but not its process', () => {
  const h = new Harness();
  h.publishPlain(3);
  h.lease({ countMax: 2, leaseMs: 100 });
  const owner = { consumerId: 'b', process };
  h.lease({ owner, leaseMs: null });
  h.failOver();
  h.advance(LEASE_GRACE_MS - 1);
  assert.is(h.settle(0, { kind: 'extend', leaseMs: 100 }), 'ok');
  h.advance(1);
  assert.equal(h.lease(), [1]);
  h.alter({}, { offset: 11, goneNodeId: 2 });
  assert.is(h.attempt('lease', leaseRequest({ owner })), 'UNAVAILABLE');
  assert.equal(h.lease(), [2]);
});

test('sync releases what is not held, and names what was lost', () => {
  const h = new Harness({ retryDelaysMs: [9_000] });
  h.publishPlain(5);
  h.lease();
  h.settle(2, RELEASE);
  const run = { baseOffset: 1, count: 3, attempt: 1, generation: 0 };
  const { lost } = h.call('sync', { consumerId: 'a', held: [run], abandoned: [] });
  assert.equal([offsetsOf(lost), h.lease()], [[2], [0, 4]]);
});

test('a stale image neither ends leases, drops state nor revives a deleted subscription', () => {
  const h = new Harness({}, { snapshotRecordsMin: 0, snapshotLiveRatio: 0 });
  h.publishPlain(1);
  h.lease({ owner: { consumerId: 'a', process } });
  h.image = { offset: 9, goneNodeId: 2 };
  h.failOver();
  h.advance(1_000);
  assert.ok(h.partition.logStartOffset > 0);
  h.failOver();
  assert.is(h.attempt('open', null), 'UNAVAILABLE');
  h.alter({}, { offset: 10 });
  assert.is(h.settle(0, ACK), 'ok');

  const poll = h.start('lease', leaseRequest({ waitMs: 9_000 }));
  h.alter({}, { offset: 11, subscription: 'deleted' });
  h.drain();
  assert.equal([poll.responses, h.report], [['UNKNOWN_SUBSCRIPTION'], undefined]);
  h.image = { offset: 10 };
  h.failOver();
  assert.is(h.attempt('lease', leaseRequest()), 'UNAVAILABLE');
});

test('a deposed leader does not respond from its state', () => {
  const h = new Harness();
  h.drain();
  h.partition.elect();
  assert.is(h.attempt('stats', null), 'INDEFINITE');
});

test('a late high priority overtakes read-ahead, which stays bounded', () => {
  const h = new Harness({ priorityMax: 9 }, { stateBytesMax: 8_192 });
  h.publishPlain(300);
  for (let offset = 0; offset < 50; offset++) {
    assert.equal(h.lease({ countMax: 10, bytesMax: 1 }), [offset]);
    h.settle(offset, ACK);
  }
  h.publish({ priority: 1 }, { priority: 5 });
  assert.equal(h.lease({ countMax: 3 }), [301, 300, 50]);
});

test('a key waits for its retry while other keys go on', () => {
  const h = new Harness({ isKeyOrdered: true, retryDelaysMs: [100] });
  h.publish(...[1, 1, 1, 1, 1, 1, 2, 2].map((key) => ({ key })));
  assert.equal(h.lease({ countMax: 2 }), [0, 6]);
  h.settle(0, RELEASE);
  h.settle(6, ACK);
  assert.equal(h.lease(), [7]);
  h.advance(100);
  assert.equal(h.lease(), [0]);
});

test('at the cap nothing is taken until something is settled', () => {
  const h = new Harness({}, { stateBytesMax: 512 });
  h.publishPlain(9);
  assert.equal([h.lease(), h.lease(), h.stats.isStateFull], [[0, 1], [], true]);
  h.settle(0, ACK, { count: 2 });
  assert.equal(h.lease(), [2, 3]);
});

test('messages expire without any call, unless they are leased', () => {
  const h = new Harness({ deadLetterTopic: 'dead' });
  h.publish({ ttlMs: 10 });
  h.lease();
  h.advance(5_000);
  h.publish({ ttlMs: 2_000 });
  h.advance(1_999);
  assert.equal(movedOffsets(h), []);
  h.advance(1);
  assert.equal(movedOffsets(h), [1]);
  h.settle(0, RELEASE);
  assert.equal(movedOffsets(h), [1, 0]);
});

test('with a dead-letter exchange, short TTLs end on time, also after a delivery', () => {
  const deadLetterExchange = { vhost: '/', queue: 'q', exchange: 'x', routingKey: null };
  const h = new Harness({ deadLetterExchange });
  h.publishPlain(1);
  h.lease();
  for (const offset of [1, 2, 3]) {
    h.publish({ ttlMs: 5 });
    h.advance(20);
    assert.is(movedOffsets(h).at(-1), offset);
  }
});

for (const limit of [{ lengthMax: 2 }, { lengthBytesMax: 2.5 * BODY_BYTES }]) {
  test(`${Object.keys(limit)} drops the oldest without consumers, and before a lease`, () => {
    const h = new Harness({ ...limit, overflow: 'drop-oldest' });
    h.publishPlain(5);
    h.advance(20);
    assert.is(h.report?.floor, 3);
    h.publishPlain(2);
    assert.equal([h.lease({ waitMs: 100 }), h.stats.totals.dropped], [[5, 6], 5]);
  });
}

test('filtered messages push nothing out', () => {
  const h = new Harness({ lengthMax: 2, overflow: 'drop-oldest', tagFilter: 'x' });
  h.publish({ tag: 'x' }, { tag: 'x' }, {}, { tag: 'x' }, {}, {});
  assert.equal([h.stats.available, h.stats.totals.filtered, h.lease()], [2, 3, [1, 3]]);
});

test('the capacity is current when a call responds', () => {
  const h = new Harness({ lengthMax: 5 });
  h.publishPlain(4);
  h.lease({ countMax: 2 });
  assert.equal(h.report?.capacity, { endOffset: 4, count: 3, bytes: null });
  h.settle(0, RELEASE);
  assert.is(h.report?.capacity?.count, 2);
  h.call('purge', null);
  assert.is(h.report?.capacity?.count, 5);
});

test('a cancelled message is not counted, listed or delivered', () => {
  const h = new Harness();
  const dueAtMs = h.nowMs + 1_000;
  h.publish({ dueAtMs }, { dueAtMs }, { dueAtMs });
  assert.is(h.call('cancel', { offset: 1 })?.state, 'scheduled');
  h.failOver();
  assert.is(h.call('cancel', { offset: 1 })?.state, 'settled');
  const listed = h.call('list', { state: 'scheduled', countMax: 2 });
  assert.equal([listed.map(({ offset }) => offset), h.stats.scheduled], [[0, 2], 2]);
  h.advance(1_000);
  assert.equal([h.stats.oldestAtMs, h.lease()], [dueAtMs, [0, 2]]);
  assert.is(h.call('cancel', { offset: 0 })?.state, 'leased');
  const states = h.call('inspect', { offsets: [0, 1, 3] }).map((status) => status?.state);
  assert.equal(states, ['leased', 'settled', undefined]);
});

test('a pause holds long polls until it ends', () => {
  const h = new Harness({ isPaused: true });
  h.publishPlain(1);
  const poll = h.start('lease', leaseRequest({ waitMs: 9_000 }));
  assert.equal([h.lease(), leasedBy(poll)], [[], []]);
  h.alter({ isPaused: false });
  h.drain();
  assert.equal(leasedBy(poll), [[0]]);
});

test('a purge keeps leases, and a seek ends them', () => {
  const h = new Harness();
  h.publishPlain(4);
  h.lease({ countMax: 2 });
  h.settle(0, RELEASE);
  assert.equal([h.call('purge', null), h.lease(), h.stats.leased], [{ count: 3 }, [], 1]);
  h.call('seek', { offset: 1 });
  assert.equal(h.lease(), [1, 2, 3]);
  assert.equal([h.settle(1, ACK), h.settle(1, ACK, { generation: 1 })], ['stale', 'ok']);
  h.call('seek', { offset: 99 });
  h.publishPlain(1);
  assert.equal(h.lease(), [4]);
});

test('what retention deletes is counted as dropped', () => {
  const h = new Harness();
  h.publishPlain(5);
  h.lease({ countMax: 2 });
  h.settle(1, RELEASE);
  h.source.logStartOffset = 4;
  assert.equal([h.stats.totals.dropped, h.lease(), h.settle(0, ACK)], [3, [4], 'ok']);
});

test('after the log loses its tail, the new messages at its offsets are delivered', () => {
  const h = new Harness();
  h.publishPlain(3);
  h.lease();
  h.settle(2, ACK);
  h.source.truncate(1);
  h.publishPlain(3);
  assert.equal([h.stats.available, h.stats.leased], [3, 1]);
  assert.equal([h.lease(), h.settle(1, ACK), h.settle(0, ACK)], [[1, 2, 3], 'stale', 'ok']);
});

test('a refused dead letter stays without writes, and holds up no other', () => {
  const h = new Harness({ deadLetterTopic: 'dead' });
  h.isRefused = (offset) => offset < 280;
  h.publishPlain(281);
  h.lease({ countMax: 281 });
  h.settle(0, REJECT, { count: 281 });
  assert.equal([movedOffsets(h), h.stats.moveRefusal, h.stats.floor], [[280], 'full', 0]);
  const { logEndOffset } = h.partition;
  h.advance(60_000);
  assert.is(h.partition.logEndOffset, logEndOffset);
  h.isRefused = () => false;
  h.advance(30_000);
  assert.equal([h.moved.length, h.stats.moveRefusal, h.stats.floor], [281, null, 281]);
});

test('a redrive leaves leased, refused and later messages', () => {
  const h = new Harness();
  h.isRefused = (offset) => offset === 3;
  h.publishPlain(9);
  h.lease({ countMax: 1 });
  const request = { topic: null, requester: { principal: 'User:a', host: '::1' } };
  assert.is(h.call('redrive', { ...request, countMax: 1 }).count, 1);
  const { responses } = h.start('redrive', { ...request, countMax: 99 });
  while (h.moved.length === 1) assert.ok(h.turn());
  h.publishPlain(1);
  h.drain();
  assert.equal(responses, [{ count: 6, refusedCount: 1, refusal: 'full' }]);
  assert.equal(h.lease(), [3, 9]);
});

test('an unavailable source is not mistaken for an empty one', () => {
  const h = new Harness();
  h.isSourceDown = true;
  assert.is(h.attempt('lease', leaseRequest()), 'UNAVAILABLE');
  assert.is(h.attempt('stats', null), 'UNAVAILABLE');
});

test('an idle subscription writes nothing, and seldom asks the source', () => {
  const h = new Harness({ ttlMs: 1_000, lengthMax: 5 });
  h.advance(1_000);
  const { logEndOffset } = h.partition;
  h.sourceCalls = 0;
  h.advance(600_000);
  assert.equal([h.partition.logEndOffset, h.sourceCalls], [logEndOffset, 20]);
});

test('an unknown or damaged record is reported as corrupt', () => {
  assert.throws(() => decodeRecord(Buffer.of(0, 1), Buffer.of(1)), /unknown format/);
  for (const value of [[], [1, 0x94, 1], [1, 0x94, 1, 1, 1, 1]]) {
    assert.throws(() => decodeRecord(STATE_KEY, Buffer.from(value)), /malformed/);
  }
});

test('only a lease that reached its consumer counts as an attempt', () => {
  const h = new Harness({ attemptsMax: 1 });
  h.publishPlain(4);
  h.lease();
  h.settle(0, { kind: 'return' });
  h.settle(3, { kind: 'drop' });
  const run = { baseOffset: 2, count: 1, attempt: 1, generation: 0 };
  h.call('sync', { consumerId: 'a', held: [], abandoned: [run, run] });
  h.failOver();
  assert.equal(h.call('lease', leaseRequest()).runs, [{ ...run, baseOffset: 0, count: 2 }]);
  const { acked, discarded, dropped, redelivered } = h.stats.totals;
  assert.equal([acked, discarded, dropped, redelivered], [0, 1, 1, 0]);
});

test('aborted and compacted records push nothing out', () => {
  const h = new Harness({ lengthMax: 3, overflow: 'drop-oldest' });
  h.source.skipped.add(2).add(3);
  h.publishPlain(6);
  assert.is(h.stats.totals.dropped, 1);
  h.source.skipped.add(4);
  h.source.cleanedOffset = 5;
  h.publishPlain(1);
  assert.equal(h.lease(), [1, 5, 6]);
});

test('filtered messages push nothing out when the state is full', () => {
  const h = new Harness(
    { lengthMax: 5, overflow: 'drop-oldest', tagFilter: 'x' },
    { stateBytesMax: 512 },
  );
  h.publish(...[...'xxxxxyyyyx'].map((tag) => ({ tag })));
  assert.is(h.stats.totals.dropped, 1);
});

test('overflow can be dead-lettered, within the cap on the state', () => {
  const h = new Harness(
    { lengthMax: 2, overflow: 'dead-letter', deadLetterTopic: 'dead' },
    { stateBytesMax: 512 },
  );
  h.isRefused = () => true;
  h.publishPlain(7);
  assert.is(h.stats.deadLettering, 2);
  h.isRefused = () => false;
  h.advance(5_000);
  assert.equal(
    [movedOffsets(h), h.lease()],
    [
      [0, 1, 2, 3, 4],
      [5, 6],
    ],
  );
  assert.match(JSON.stringify(h.moved[0]), '"reason":"overflow"');
});

test.run();
