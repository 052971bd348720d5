/** Idempotent producers after a restart: from the file of a clean stop or the log's headers. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Prng } from '#src/base/prng.js';
import { DEFAULT_LOG_CONFIG } from '#src/log/log-config.js';
import {
  openProducers,
  replayProducers,
  saveProducers,
} from '#src/partition/producers/producer-recovery.js';
import { ProducerState } from '#src/partition/producers/producer-state.js';
import { CorruptLogError } from '#src/log/disk/storage-error.js';
import { readBatchHeader, stampLeader } from '#src/records/batch.js';
import { makeBatch } from '../../frontend/kafka/handlers/kit.js';
import { MemoryDisk } from '#src/testing/memory-disk.js';
import { Bench, DIRECTORY } from '../../log/support.js';

const SECOND_BATCH = makeBatch({}).length;
const SNAPSHOT = `${DIRECTORY}/producer-state`;

type Written = { disk: MemoryDisk; bench: Bench; state: ProducerState };

/** A log of two producers' batches in small segments, and the state that followed along. */
function written(batches: number, producers = 3): Written {
  const disk = new MemoryDisk();
  const bench = new Bench(disk).open({ config: { ...DEFAULT_LOG_CONFIG, segmentBytes: 1_000 } });
  const state = new ProducerState();
  bench.startEpoch(1);
  for (let i = 0; i < batches; i++) append(bench, state, i % producers, Math.floor(i / producers));
  return { disk, bench, state };
}

/** Producer 0 is none: a batch without an id. */
function append(bench: Bench, state: ProducerState, producer: number, sequence: number): void {
  const baseOffset = bench.log.logEnd.offset;
  const batch = makeBatch(producer === 0 ? {} : { producerId: producer, sequence });
  stampLeader(batch, 0, baseOffset, 1);
  const header = readBatchHeader(batch, 0);
  bench.log.appendBatch(batch, 0, batch.length, header);
  state.applied(header, baseOffset);
}

/** What a client can tell of a state: the verdict on each producer's retry and next batch. */
function verdicts(state: ProducerState): unknown[] {
  const ask = (producerId: number, baseSequence: number) =>
    state.check({
      ...{ producerId, producerEpoch: 0, baseSequence },
      ...{ lastOffsetDelta: 0, maxTimestamp: 0, attributes: 0 },
    });
  return [1, 2].flatMap((producer) => Array.from({ length: 24 }, (_, s) => ask(producer, s)));
}

test('after a clean stop the state is what it was, and its file is used once', () => {
  // Without idempotent producers, too, the log need not be read.
  for (const producers of [3, 1]) {
    const { disk, bench, state } = written(60, producers);
    const { syncs } = disk.counters;
    saveProducers(disk, bench.log, state);
    assert.is(disk.counters.syncs, syncs, 'a stop has thousands of them to write');
    bench.closeCleanly();
    assert.ok(disk.exists(SNAPSHOT));
    const again = new Bench(disk).open({ isCleanStop: true });
    const { reads } = disk.counters;
    const opened = openProducers(disk, again.log, { isCleanStop: true });
    assert.ok(disk.counters.reads - reads < 5, 'the log was not read');
    assert.equal(verdicts(opened), verdicts(state));
    assert.not(disk.exists(SNAPSHOT));
    assert.is(opened.endOffset, 60);
  }
});

test('a power cut after a clean stop: the file may be gone or empty, but is never wrong', () => {
  for (const keep of ['none', 'prefix', 'random'] as const) {
    const { disk, bench, state } = written(60);
    saveProducers(disk, bench.log, state);
    bench.closeCleanly();
    disk.crash(keep, new Prng(1));
    const again = new Bench(disk).open({ isCleanStop: true });
    const damaged: string[] = [];
    const onCorruption = (name: string): void => void damaged.push(name);
    const recovery = { isCleanStop: true, onCorruption };
    assert.equal(verdicts(openProducers(disk, again.log, recovery)), verdicts(state), keep);
    if (keep === 'none') assert.equal(damaged, [], 'that is no damage');
  }
});

test('without room for the file the log is read', () => {
  const { disk, bench, state } = written(60);
  disk.capacityBytes = disk.usedBytes + 10;
  saveProducers(disk, bench.log, state);
  assert.not(disk.exists(SNAPSHOT));
  disk.capacityBytes = Number.MAX_SAFE_INTEGER;
  const opened = openProducers(disk, bench.log, { isCleanStop: true });
  assert.equal(verdicts(opened), verdicts(state));
});

test('without a clean stop, or with a file of another end, the log is read', () => {
  const { disk, bench, state } = written(60);
  saveProducers(disk, bench.log, state);
  append(bench, state, 1, 20);
  append(bench, state, 2, 20);
  bench.closeCleanly();
  const again = new Bench(disk).open({ isCleanStop: true });
  const opened = openProducers(disk, again.log, { isCleanStop: true });
  assert.equal(verdicts(opened), verdicts(state), 'a stale file is no use');
  saveProducers(disk, again.log, opened);
  const third = openProducers(disk, again.log, { isCleanStop: false });
  assert.equal(verdicts(third), verdicts(state), 'nor is one of an unclean stop');
});

test('a spoilt file is as good as none', () => {
  const { disk, bench, state } = written(30);
  saveProducers(disk, bench.log, state);
  const file = disk.openFile(SNAPSHOT, 'existing');
  disk.writeAt(file, 20, Buffer.of(0xee), 0, 1);
  disk.close(file);
  const opened = openProducers(disk, bench.log, { isCleanStop: true });
  assert.equal(verdicts(opened), verdicts(state));
});

test('an empty log leaves no file', () => {
  const disk = new MemoryDisk();
  const bench = new Bench(disk).open();
  saveProducers(disk, bench.log, new ProducerState());
  assert.not(disk.exists(SNAPSHOT));
  const opened = openProducers(disk, bench.log, { isCleanStop: true });
  assert.is(opened.size, 0);
});

test('a deep truncation: what is read again is what was there', () => {
  const { disk, bench, state } = written(60);
  const expected = written(30).state;
  state.committed(60);
  bench.log.truncateTo({ offset: 30, marks: 1 });
  assert.not(state.truncated(30), 'below what can be taken back');
  replayProducers(disk, bench.log, state);
  assert.equal(verdicts(state), verdicts(expected));
  append(bench, state, 1, 10);
});

/** Where the header says which offsets a batch has and how long it is. */
const SHAPE_BYTES = [4, 5, 6, 7, 8, 9, 10, 11, 16, 23, 24, 25, 26];

test('rot in a header that shapes the log is found while the headers are read', () => {
  for (const position of SHAPE_BYTES) {
    const { disk, bench } = written(60);
    bench.closeCleanly();
    disk.flipBit(`${DIRECTORY}/00000000000000000000.log`, SECOND_BATCH + position, 4);
    const { log } = new Bench(disk).open({ isCleanStop: true });
    try {
      replayProducers(disk, log, new ProducerState());
      assert.unreachable(`byte ${position} of the header`);
    } catch (error) {
      assert.instance(error, CorruptLogError, `byte ${position}: ${(error as Error).stack}`);
      assert.ok((error as CorruptLogError).offset <= 1, `byte ${position}`);
    }
  }
});

test.run();
