/** The scrubber finds and repairs corruption, without false positives. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { CorruptLogError } from '#src/log/disk/storage-error.js';
import { reseal } from '../../native/sample-batch.js';
import { Bench, DIRECTORY, makeBatch } from '../support.js';
import { MemoryDisk } from '#src/testing/memory-disk.js';

const FIRST_SEGMENT = `${DIRECTORY}/00000000000000000000.log`;

/** Looks at everything, so many bytes at a time. */
function scrubAll({ log, disk }: Bench, bytesMax: number): void {
  for (let steps = 0; look({ log, disk }, bytesMax); steps++) {
    assert.ok(steps < 10_000, 'a scrub ends');
  }
}

/** One look, to its end; false when there is nothing to look at. */
function look({ log, disk }: Pick<Bench, 'log' | 'disk'>, bytesMax: number): boolean {
  const isBegun = log.scrub.scan(bytesMax, (error) => assert.is(error, null));
  (disk as MemoryDisk).drain();
  return isBegun;
}

const BATCH_BYTES = makeBatch({ baseOffset: 0, leaderEpoch: 1, valueBytes: 420 }).length;

/** Twenty batches of some 500 bytes in several segments, closed in good order. */
function closedLog(): MemoryDisk {
  const disk = new MemoryDisk();
  const bench = new Bench(disk).open({ config: { segmentBytes: 2_000 } });
  bench.startEpoch(1);
  for (let i = 0; i < 20; i++) bench.append({ valueBytes: 420 });
  bench.closeCleanly();
  return disk;
}

test('a valid log passes at any chunk size', () => {
  for (const bytesMax of [1, 60, 499, 700, 1 << 20]) {
    const bench = new Bench(closedLog()).open({ isCleanStop: true });
    scrubAll(bench, bytesMax);
    assert.is(bench.log.scrub.finding, null, `pieces of ${bytesMax}`);
    assert.equal(bench.rebuilt, []);
  }
});

test('a flipped bit is found wherever it is: in the payload, in a base offset, in an epoch', () => {
  for (const [position, kind] of [
    [300, 'bad-crc'],
    [7, 'hole'],
    [15, 'unknown-epoch'],
  ] as const) {
    const disk = closedLog();
    disk.flipBit(FIRST_SEGMENT, position, 1);
    const bench = openClean(disk);
    assert.equal(bench.kinds(), ['clean-stop'], 'nothing was scanned');
    scrubAll(bench, 700);
    assert.equal(bench.log.scrub.finding, { kind, offset: 0 });
  }
});

test('reading a corrupt batch for a follower reports corruption', () => {
  for (const bytesMax of [1, 600, 1 << 20]) {
    const disk = closedLog();
    // Bit 32 of the second batch's base offset: far behind the end of the log.
    disk.flipBit(FIRST_SEGMENT, BATCH_BYTES + 3, 0);
    const { log } = openClean(disk);
    const from = { offset: 1, marks: log.logEnd.marks };
    try {
      log.slicesBetween(from, log.logEnd, bytesMax);
      assert.unreachable(`pieces of ${bytesMax}`);
    } catch (error) {
      assert.instance(error, CorruptLogError);
      assert.is((error as CorruptLogError).offset, 1);
    }
  }
});

function openClean(disk: MemoryDisk): Bench {
  return new Bench(disk).open({ isCleanStop: true });
}

test('any flipped bit in a batch is repaired', () => {
  const sound = closedLog().contents(FIRST_SEGMENT);
  const bits = BATCH_BYTES * 8;
  // Every byte of the header, and some of the records.
  for (let bit = 0; bit < bits; bit += bit < 61 * 8 ? 3 : 97) {
    const disk = closedLog();
    const bench = openClean(disk);
    disk.flipBit(FIRST_SEGMENT, BATCH_BYTES + (bit >> 3), bit & 7);
    scrubAll(bench, 1 << 20);
    const { scrub, logEnd } = bench.log;
    assert.is(scrub.finding?.offset, 1, `bit ${bit}`);
    const mended = scrub.repair(sound.subarray(BATCH_BYTES, 3 * BATCH_BYTES), logEnd.offset);
    assert.equal(mended, { kind: 'repaired', bytes: 2 * BATCH_BYTES, nextOffset: 3 });
    scrubAll(bench, 1 << 20);
    assert.is(scrub.finding, null);
    assert.ok(scrub.isDone);
    assert.equal(disk.contents(FIRST_SEGMENT), sound);
    assert.not(bench.log.isRecovering);
  }
});

test('a repair accepts only the matching committed batches', () => {
  const disk = closedLog();
  const sound = disk.contents(FIRST_SEGMENT);
  const bench = openClean(disk);
  disk.flipBit(FIRST_SEGMENT, BATCH_BYTES + 100);
  const rotten = disk.contents(FIRST_SEGMENT);
  scrubAll(bench, 1 << 20);
  const { scrub, logEnd } = bench.log;
  const second = sound.subarray(BATCH_BYTES, 2 * BATCH_BYTES);
  const otherEpoch = makeBatch({ baseOffset: 1, leaderEpoch: 2, valueBytes: 420 });
  const tooLarge = makeBatch({ baseOffset: 1, leaderEpoch: 1, valueBytes: 2_000 });
  assert.equal(scrub.repair(second, 1), { kind: 'unfit' }, 'not committed');
  assert.equal(scrub.repair(sound, logEnd.offset), { kind: 'unfit' }, 'of another place');
  assert.equal(scrub.repair(otherEpoch, logEnd.offset), { kind: 'unfit' });
  assert.equal(scrub.repair(tooLarge, logEnd.offset), { kind: 'unfit' });
  assert.equal(scrub.repair(second.subarray(0, 50), logEnd.offset), { kind: 'unfit' });
  const emptied = Buffer.from(second.subarray(0, 61)).fill(0, 57);
  emptied.writeInt32BE(49, 8);
  assert.equal(scrub.repair(reseal(emptied), logEnd.offset), { kind: 'unfit' }, 'compacted');
  const damaged = rotten.subarray(BATCH_BYTES, 2 * BATCH_BYTES);
  assert.equal(scrub.repair(damaged, logEnd.offset), { kind: 'corrupt' });
  assert.equal(disk.contents(FIRST_SEGMENT), rotten, 'untouched');
  assert.is(scrub.finding?.offset, 1);
});

test('any flipped bit in an index causes a rebuild or is harmless', () => {
  const config = { segmentBytes: 4_000, indexIntervalBytes: 0 };
  const closed = (): MemoryDisk => {
    const disk = new MemoryDisk();
    const bench = new Bench(disk).open({ config });
    bench.startEpoch(1);
    for (let i = 0; i < 20; i++) bench.append({ valueBytes: 420, timestamp: 1_000 + i * 10 });
    bench.closeCleanly();
    return disk;
  };
  for (const suffix of ['index', 'timeindex']) {
    const path = FIRST_SEGMENT.replace(/log$/, suffix);
    const sound = closed().contents(path);
    assert.ok(sound.length >= 40);
    for (let bit = 0; bit < sound.length * 8; bit += 7) {
      const disk = closed();
      const bench = new Bench(disk).open({ isCleanStop: true, config });
      disk.flipBit(path, bit >> 3, bit & 7);
      scrubAll(bench, 700);
      assert.is(bench.log.scrub.finding, null);
      assert.is(bench.rebuilt.length, 1, `${suffix}, bit ${bit}`);
      assert.equal(disk.contents(path), sound);
    }
  }
});

test('a missing index is rebuilt only once, even if it has no entries', () => {
  const disk = new MemoryDisk();
  const config = { segmentBytes: 2_000, indexIntervalBytes: 4_096 };
  const bench = new Bench(disk).open({ config });
  bench.startEpoch(1);
  for (let i = 0; i < 10; i++) bench.append({ valueBytes: 420 });
  bench.closeCleanly();
  const again = new Bench(disk).open({ isCleanStop: true, config });
  disk.unlink(FIRST_SEGMENT.replace(/log$/, 'index'));
  scrubAll(again, 700);
  again.log.scrub.restart();
  scrubAll(again, 700);
  assert.is(again.rebuilt.length, 1);
});

test('a corrupt time index never skips the requested record', () => {
  const config = { segmentBytes: 1 << 20, indexIntervalBytes: 0 };
  const disk = new MemoryDisk();
  const bench = new Bench(disk).open({ config });
  bench.startEpoch(1);
  for (let i = 0; i < 20; i++) bench.append({ valueBytes: 100, timestamp: 1_024 + i * 16 });
  bench.closeCleanly();
  const path = FIRST_SEGMENT.replace(/log$/, 'timeindex');
  for (let bit = 0; bit < disk.fileSize(path) * 8; bit += 5) {
    disk.flipBit(path, bit >> 3, bit & 7);
    const again = new Bench(disk).open({ isCleanStop: true, config });
    for (let i = 0; i < 20; i++) {
      const found = again.log.offsetForTimestamp(1_024 + i * 16);
      assert.is(found?.offset, i, `bit ${bit}, record ${i}`);
    }
    again.closeCleanly();
  }
});

test('reopening with suspectFrom truncates at the corruption and reports it', () => {
  const disk = closedLog();
  disk.flipBit(FIRST_SEGMENT, 600);
  const bench = new Bench(disk).open({ isCleanStop: true });
  scrubAll(bench, 700);
  const offset = bench.log.scrub.finding?.offset;
  assert.is(offset, 1);
  bench.log.closeAbruptly();
  bench.wal.closeCleanly();
  bench.open({ isCleanStop: true, suspectFrom: offset });
  assert.is(bench.log.logEnd.offset, 1);
  assert.ok(bench.log.isRecovering);
});

test('another pass finds what changed after the first one, also in newer batches', () => {
  const bench = new Bench(closedLog()).open({ isCleanStop: true, config: { segmentBytes: 2_000 } });
  const { log } = bench;
  scrubAll(bench, 700);
  assert.is(log.scrub.finding, null);
  const from = log.logEnd.offset;
  bench.startEpoch(2);
  for (let i = 0; i < 6; i++) bench.append({ valueBytes: 300, tag: 'later' });
  const disk = bench.disk as MemoryDisk;
  const logs = disk.list(DIRECTORY).filter((name) => name.endsWith('.log'));
  const path = `${DIRECTORY}/${logs.at(-1)}`;
  disk.flipBit(path, disk.fileSize(path) - 5);
  log.scrub.restart();
  scrubAll(bench, 700);
  assert.is(log.scrub.finding?.kind, 'bad-crc');
  assert.ok((log.scrub.finding?.offset ?? 0) > from);
});

test('concurrent truncations, appends and deletions are not corruption', () => {
  const bench = new Bench(closedLog()).open({ isCleanStop: true, config: { segmentBytes: 2_000 } });
  const { log } = bench;
  look(bench, 100);
  const to = { offset: 17, marks: log.logEnd.marks };
  log.truncateTo(to);
  bench.startEpoch(2);
  for (let i = 0; i < 6; i++) bench.append({ valueBytes: 300, tag: 'other' });
  look(bench, 700);
  log.setLogStart(9);
  (bench.disk as MemoryDisk).drain();
  scrubAll(bench, 700);
  assert.is(log.scrub.finding, null);
});

test.run();
