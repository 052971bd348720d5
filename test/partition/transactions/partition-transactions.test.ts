/** Markers, verification and isolation on one partition, case by case. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { LograftError } from '#src/base/errors.js';
import { CorruptLogError } from '#src/log/disk/storage-error.js';
import type { OffsetQuery } from '#src/partition/access.js';
import { replayProducers } from '#src/partition/producers/producer-recovery.js';
import { ProducerState } from '#src/partition/producers/producer-state.js';
import { CONTROL_BIT, TRANSACTIONAL_BIT } from '#src/records/batch.js';
import { DIRECTORY } from '../../log/support.js';
import { batch } from '../producers/producer-run.js';
import { Fixture, V2 } from './fixture.js';

const SEGMENT = `${DIRECTORY}/00000000000000000000.log`;
const BUMP = { producerEpoch: 1, isEpochBumped: true };
const RETRY = { error: 'NOT_ENOUGH_REPLICAS', message: 'loading' } as const;

function withSlowCoordinator() {
  const f = new Fixture();
  f.verifications = [];
  return { f, pending: f.verifications };
}

test('a client cannot write a marker, or a transactional batch without its ids', () => {
  const f = new Fixture();
  assert.equal(f.produce({ attributes: TRANSACTIONAL_BIT | CONTROL_BIT }), ['INVALID_RECORD']);
  assert.equal(f.produce({ producerId: -1 }), ['INVALID_RECORD']);
  assert.equal(f.produce({}, {}), ['TRANSACTIONAL_ID_AUTHORIZATION_FAILED']);
  assert.equal(f.produce(), [0]);
  assert.equal(f.produce({ baseSequence: 1, attributes: 0 }), ['INVALID_TXN_STATE']);
});

test('long polls and fetches wait for the marker to commit, on a follower too', () => {
  for (const role of ['leader', 'follower']) {
    const f = new Fixture();
    f.produce();
    f.end({ isCommit: false });
    Object.assign(f.replica, { role, isServing: role === 'leader' });
    let wakes = 0;
    f.partition.onAdvance(0, () => wakes++, true, true);
    f.commit(1);
    assert.equal([wakes, f.fetch(0).data], [0, null]);
    const uncommitted = f.fetch(0, 1_000, false);
    assert.equal([uncommitted.data?.kind, uncommitted.lastStableOffset], ['range', 0]);
    f.commit(2);
    assert.is(wakes, 1);
    assert.equal(f.fetch(0).aborted, [{ producerId: 1, firstOffset: 0, lastOffset: 1 }]);
  }
});

test('offset lookups and extents end at the last stable offset', () => {
  const f = new Fixture();
  f.produce();
  f.end({ producerId: 2, decidedAtMs: 50 });
  f.commit();
  const queries: OffsetQuery[] = [
    { kind: 'latest' },
    { kind: 'timestamp', timestampMs: 50 },
    { kind: 'max-timestamp' },
  ];
  const offsets = (isReadCommitted: boolean): number[] => {
    const found: number[] = [];
    for (const query of queries) {
      f.partition.offsetFor({ ...query, isReadCommitted }, -1, (it) => found.push(it.offset));
    }
    const request = { offset: 0, endOffset: null, isReadCommitted };
    f.partition.extent(request, (it) => found.push(it.nextOffset));
    return found;
  };
  assert.equal(offsets(false), [2, 1, 1, 2]);
  assert.equal(offsets(true), [0, -1, -1, 0]);
});

test('a retried marker is acknowledged once the original has committed', () => {
  for (const marker of [{ decidedAtMs: 5 }, BUMP]) {
    const f = new Fixture();
    f.produce();
    const responses = [f.end(marker), f.end(marker)];
    assert.equal(responses, [[], []]);
    f.commit();
    assert.equal(responses, [[1], [1]]);
  }
});

test('a late marker never ends the next transaction, even after a restart', () => {
  for (const isCleanStop of [true, false]) {
    const f = new Fixture();
    for (const producerId of [1, 2]) f.produce({ producerId });
    const markers = [{ decidedAtMs: 5 }, { producerId: 2, ...BUMP }];
    for (const marker of markers) f.end(marker);
    f.produce({ baseSequence: 1 });
    f.produce({ producerId: 2, producerEpoch: 1 }, V2);
    f.commit();
    f.restart(isCleanStop);
    assert.equal(
      markers.map((it) => f.end(it)),
      [[2], ['INVALID_PRODUCER_EPOCH']],
    );
    assert.equal(
      f.partition.producers.status().map((it) => it.currentTxnStartOffset),
      [4, 5],
    );
  }
});

test("an operator's abort does not make later decisions look like retries", () => {
  const f = new Fixture();
  f.produce();
  f.end({ isCommit: false, decidedAtMs: undefined });
  f.produce({ baseSequence: 1 });
  f.end({ decidedAtMs: f.clock.nowMs - 60_000 });
  f.commit();
  assert.is(f.partition.lastStableOffset, 4);
});

test('a marker fences older producers and coordinators', () => {
  const f = new Fixture();
  f.produce();
  f.end(BUMP);
  f.end({ ...BUMP, coordinatorEpoch: 1, decidedAtMs: 7 });
  assert.equal(f.end(BUMP), ['TRANSACTION_COORDINATOR_FENCED']);
  assert.equal(f.end({ coordinatorEpoch: 1 }), ['INVALID_PRODUCER_EPOCH']);
  assert.equal(f.produce({ baseSequence: 1 }), ['INVALID_PRODUCER_EPOCH']);
  assert.equal(f.produce({}, { isInternal: true }), ['INVALID_PRODUCER_EPOCH']);
  assert.equal(f.produce({ producerEpoch: 1, baseSequence: 1 }), ['OUT_OF_ORDER_SEQUENCE_NUMBER']);
  assert.equal(f.partition.producers.status(), [
    {
      producerId: 1,
      producerEpoch: 1,
      lastSequence: -1,
      lastTimestamp: 7,
      coordinatorEpoch: 1,
      currentTxnStartOffset: -1,
    },
  ]);
});

test('held batches keep their order, share one verification, and delay no other producer', () => {
  const { f, pending } = withSlowCoordinator();
  const responses = [0, 1, 0, 2].map((baseSequence) => f.produce({ baseSequence }));
  assert.equal(f.produce({ producerId: 2, attributes: 0 }), [0]);
  pending.shift()?.(null);
  assert.equal(responses, [[1], [2], [1], [3]]);
  assert.equal([pending.length, f.verification.heldBytes], [0, 0]);
});

test('a marker invalidates a verification in flight', () => {
  const { f, pending } = withSlowCoordinator();
  const responses = f.produce();
  f.end({ isCommit: false });
  pending.shift()?.(null);
  pending.shift()?.({ error: 'INVALID_TXN_STATE', message: 'no ongoing transaction' });
  assert.equal(responses, ['INVALID_TXN_STATE']);
});

test("the previous transaction's marker does not, with epoch bumps", () => {
  const { f, pending } = withSlowCoordinator();
  f.produce({}, V2);
  pending.shift()?.(null);
  const responses = f.produce({ producerEpoch: 1 }, V2);
  f.end(BUMP);
  pending.shift()?.(null);
  assert.equal(responses, [2]);
});

test("an unknown producer's later batch cannot overtake its first", () => {
  const { f, pending } = withSlowCoordinator();
  assert.equal(f.produce({ baseSequence: 1 }, V2), ['OUT_OF_ORDER_SEQUENCE_NUMBER']);
  const responses = [5, 6].map((baseSequence) => f.produce({ baseSequence }));
  pending.shift()?.(RETRY);
  assert.equal(responses.flat(), [RETRY.error, RETRY.error]);
  f.verifications = null;
  assert.equal(f.produce({ baseSequence: 7 }), ['OUT_OF_ORDER_SEQUENCE_NUMBER']);
  assert.equal(
    [5, 6, 7].flatMap((baseSequence) => f.produce({ baseSequence })),
    [0, 1, 2],
  );
});

test('a held batch fails once: on a timeout, a leader change, or at the memory limit', () => {
  const { f, pending } = withSlowCoordinator();
  const timedOut = f.produce();
  f.clock.nowMs += 5_000;
  f.verification.tick();
  const deposed = f.produce();
  f.partition.roleChanged();
  for (const done of pending) done(null);
  assert.equal([timedOut, deposed], [[RETRY.error], ['NOT_LEADER']]);
  assert.equal([f.endOffset, f.verification.heldBytes], [0, 0]);
  f.verification.heldBytes = 64 << 20;
  assert.equal(f.produce(), [RETRY.error]);
});

test('a producer with an open transaction neither expires nor is evicted', () => {
  const state = new ProducerState({ producersMax: 2 });
  state.applied({ ...batch(0, 1, { id: 0 }), attributes: TRANSACTIONAL_BIT }, 0);
  for (let id = 1; id < 6; id++) state.applied(batch(0, 1, { id }), id);
  const ids = () => state.status().map((it) => it.producerId);
  assert.equal(ids(), [0, 4, 5]);
  for (const nowMs of [1, 100]) state.expire(nowMs, 10);
  assert.equal(ids(), [0]);
});

test('aborts stay in memory while the disk is full, and pages go with their records', () => {
  const f = new Fixture({ pageEntries: 2 });
  for (let baseSequence = 0; baseSequence < 4; baseSequence++) {
    f.produce({ baseSequence });
    f.end({ isCommit: false });
  }
  f.disk.capacityBytes = f.disk.usedBytes;
  f.commit(4);
  assert.equal([f.pagePaths.length, f.fetch(0).aborted?.length], [0, 2]);
  f.disk.capacityBytes = Number.MAX_SAFE_INTEGER;
  f.commit();
  assert.equal([f.pagePaths.length, f.fetch(0).aborted?.length], [1, 4]);
  assert.equal(f.partition.producers.transactions.aborted.snapshot().recent, []);
  f.deleteBelow(8);
  assert.equal(f.pagePaths, []);
});

test('a flipped bit does not turn an abort into a commit, or hide it', () => {
  // The marker's type and its control bit, counted from its end.
  for (const [fromEnd, bit] of [
    [9, 0],
    [56, 5],
  ] as const) {
    const f = new Fixture();
    f.produce();
    f.end({ isCommit: false });
    f.disk.flipBit(SEGMENT, f.disk.fileSize(SEGMENT) - fromEnd, bit);
    assert.throws(
      () => replayProducers(f.disk, f.partition.log, new ProducerState()),
      (error: unknown) => error instanceof CorruptLogError,
    );
  }
});

test('a repair corrects what a replay took from a corrupt header', () => {
  const f = new Fixture();
  f.produce({ attributes: 0 });
  f.commit();
  const flipTransactionalBit = () => f.disk.flipBit(SEGMENT, 22, 4);
  flipTransactionalBit();
  replayProducers(f.disk, f.partition.log, f.partition.producers);
  assert.is(f.partition.lastStableOffset, 0);
  flipTransactionalBit();
  f.partition.repaired(1);
  assert.is(f.partition.lastStableOffset, 1);
});

test('a replay that runs out of file descriptors stops the replica', () => {
  const f = new Fixture();
  for (const producerId of [1, 2]) f.produce({ producerId });
  f.restart(true);
  f.partition.log.locate = () => {
    throw new LograftError('STORAGE_FULL', 'too many open files');
  };
  assert.throws(
    () => f.truncate(1),
    (error: LograftError) => error.code === 'STORAGE_FAILED',
  );
});

test('the status shows a transaction that stays open', () => {
  const f = new Fixture();
  const status = () => {
    const { highWatermark, lastStableOffset, openTransactionMs } = f.partition.status();
    return [highWatermark - lastStableOffset, openTransactionMs];
  };
  f.produce({ count: 3 });
  f.commit();
  assert.equal(status(), [3, 0]);
  f.clock.nowMs += 9_000;
  assert.equal(status(), [3, 9_000]);
  f.end();
  f.commit();
  assert.equal(status(), [0, 0]);
});

test.run();
