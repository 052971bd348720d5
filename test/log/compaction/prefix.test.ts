/** A log with a compacted prefix: reads against a model, races, retention and corruption. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Prng } from '#src/base/prng.js';
import { parentOf } from '#src/log/disk/disk.js';
import { FileCache } from '#src/log/disk/file-cache.js';
import { logConfigOf } from '#src/log/log-config.js';
import type { LogRange } from '#src/log/log-types.js';
import { verifyFolder } from '#src/log/scrub/verify.js';
import { segmentOffsets, segmentPath } from '#src/log/segment/names.js';
import { nextOffsetOf, readBatchHeader } from '#src/records/batch.js';
import { iterateRecords } from '#src/records/records.js';
import { MemoryDisk } from '#src/testing/memory-disk.js';
import { DIRECTORY, HandClock, sync } from '../support.js';
import { CONFIG, PrefixBench, baseOf } from './prefix-support.js';

const endOf = (batch: Buffer): number => nextOffsetOf(readBatchHeader(batch, 0));
const isCorrupt = (error: { code?: string }): boolean => error.code === 'CORRUPT';
const firstFile = ({ log }: PrefixBench): string => log.prefix.segments[0]?.path as string;
const damagedFiles = ({ disk }: PrefixBench): string[] =>
  verifyFolder(disk, DIRECTORY).flatMap(({ file, damage }) => (damage.length > 0 ? [file] : []));

function restart(bench: PrefixBench): void {
  bench.disk.crash('all', new Prng(1));
  bench.open({ config: CONFIG });
}

function checkReads(bench: PrefixBench, model: readonly Buffer[], prng: Prng): void {
  const { log } = bench;
  const from = prng.int(log.logStartOffset, log.logEnd.offset + 1);
  const end = prng.pick([log.logEnd.offset, ...model.map(endOf).filter((it) => it > from)]);
  const batches = model.filter((it) => endOf(it) > from && endOf(it) <= end);
  const bytes = Buffer.concat(batches);
  assert.ok(Buffer.concat(bench.read(from, end, prng.pick([1, 300, 1e6]))).equals(bytes));
  const extent = log.extent(from, end);
  assert.is(extent.bytes, bytes.length);
  if (batches[0] !== undefined) {
    assert.is(extent.firstOffset, baseOf(batches[0]));
    assert.is(extent.nextOffset, endOf(batches.at(-1) as Buffer));
  }
  const records = batches
    .flatMap((it) => [...iterateRecords(it, 0)])
    .filter(({ offset }) => offset >= from);
  const firstAt = (time: number) => records.find(({ timestamp }) => timestamp >= time)?.offset;
  const time = prng.int(0, 100);
  assert.is(log.offsetForTimestamp(time, end, from)?.offset, firstAt(time));
  const newest = Math.max(...records.map(({ timestamp }) => timestamp));
  assert.is(log.maxTimestamp(end, from)?.offset, firstAt(newest));
}

test('reads match a model through cleanings, trims, truncations, installs and restarts', () => {
  for (let seed = 1; seed <= 10; seed++) {
    const prng = new Prng(seed);
    // Large batches make segments of several blocks.
    const scale = seed === 1 ? 5_000 : 1;
    const config = { ...CONFIG, segmentBytes: 700 * scale };
    const options = { config, batches: { fileBytes: 16 << 10, filesMax: 2 } };
    const bench = PrefixBench.filled(1, options);
    let model = bench.read();
    for (let step = 0; step < 50; step++) {
      const { log, disk } = bench;
      const ends = model
        .map(endOf)
        .filter((it) => it > log.logStartOffset && it >= log.logStart.offset);
      const action = ends.length === 0 ? 0 : prng.int(0, 12);
      if (action < 5) {
        for (let i = 0; i < (scale > 1 ? 1 : 3); i++) {
          const valueBytes = prng.int(1, 30) * scale;
          model.push(
            bench.append({ records: prng.int(1, 4), valueBytes, timestamp: prng.int(0, 100) }),
          );
        }
      } else if (action < 7) {
        const point = prng.pick(ends);
        model = model.filter((it) => endOf(it) > point || prng.chance(0.7));
        bench.compact(point, (offset) => model.some((it) => baseOf(it) === offset));
      } else if (action === 7) {
        log.setLogStart(Math.min(log.logEnd.offset, log.logStartOffset + prng.int(1, 15)));
      } else if (action === 8) {
        const offset = prng.pick(ends);
        const to = { offset, marks: 0 };
        log.truncateTo({
          offset,
          marks: log.logEnd.marks - log.controlEntriesBetween(to, log.logEnd).length,
        });
        bench.startEpoch(2 + step);
        model = model.filter((it) => endOf(it) <= offset);
      } else if (action === 9 && log.prefix.endOffset > 0) {
        assert.ok(log.swapPrefix(bench.receive(bench.stream(log.prefix.export(), 333 * scale))));
      } else {
        sync(bench, disk);
        const isCleanStop = prng.chance(0.3);
        if (isCleanStop) bench.closeCleanly();
        else disk.crash('random', prng);
        bench.open({ ...options, isCleanStop, isPageCacheLost: !isCleanStop });
        assert.not(bench.log.isRecovering, `seed ${seed}: ${bench.kinds()}`);
      }
      checkReads(bench, model, prng);
    }
    bench.scrub();
    assert.equal([bench.log.scrub.finding, bench.log.prefix.damage], [null, null]);
    bench.disk.drain();
    bench.closeCleanly();
    assert.equal(damagedFiles(bench), [], `seed ${seed}`);
  }
});

test('a swap moves the Raft log start, keeps the epochs and deletes its input', () => {
  const { log, disk } = PrefixBench.compacted();
  assert.equal([log.logStartOffset, log.logStart], [0, { offset: 24, marks: 2 }]);
  assert.equal(log.epochEnd(1), { epoch: 1, endOffset: 16 });
  assert.equal(segmentOffsets(disk.list(DIRECTORY)), [20, 30]);
  const dirty = log.dirtySegments().map((it) => [it.baseOffset, it.sizeBytes, it.firstTimestamp]);
  assert.equal(dirty, [
    [24, 3 * 95, 25],
    [30, 5 * 95, 31],
  ]);
});

test('a cleaning that removes nothing writes the same log and index files', () => {
  const bench = PrefixBench.filled(6);
  const filesIn = (folder: string) =>
    ['log', 'index', 'timeindex'].map((it) => bench.disk.contents(segmentPath(folder, 0, it)));
  const before = filesIn(DIRECTORY);
  bench.compact(10, () => true);
  assert.equal(filesIn(`${DIRECTORY}/${bench.folders()[0]}`), before);
});

test('with a maximum lag, a synced batch is durable without a copy in the data WAL', () => {
  const isCopied = ['9223372036854775807', '60000'].map((lag) => {
    const config = logConfigOf('t', { 'cleanup.policy': 'compact', 'max.compaction.lag.ms': lag });
    const options = { config, batches: { fileBytes: 16 << 10, filesMax: 2 } };
    const bench = PrefixBench.filled(1, options);
    const { disk } = bench;
    const batch = bench.append();
    sync(bench, disk);
    const wal = `${parentOf(DIRECTORY)}/wal`;
    const hasCopy = disk.list(wal).some((name) => disk.contents(`${wal}/${name}`).includes(batch));
    disk.crash('none', new Prng(1));
    assert.equal(bench.open({ ...options, isPageCacheLost: true }).read(2), [batch]);
    return hasCopy;
  });
  assert.equal(isCopied, [true, false]);
});

test('the epoch history of a prefix is bounded', () => {
  const bench = PrefixBench.filled(1);
  for (let epoch = 2; epoch < 300; epoch++) bench.startEpoch(epoch);
  bench.append();
  bench.compact(3, () => true);
  assert.is(bench.log.epochs.length, 257);
  assert.equal(bench.log.epochEnd(1), { epoch: 1, endOffset: 2 });
});

test('a located range and a pinned export outlive a swap', () => {
  const disk = new MemoryDisk();
  const files = new FileCache(disk, new HandClock());
  files.beginTurn();
  const bench = PrefixBench.compacted({ files }, disk);
  const expected = bench.stream(bench.log.prefix.export());
  const pinned = bench.log.prefix.export();
  const { fd, filePosition, length } = bench.log.locate(0, 1, 40) as LogRange;
  bench.compact(30, (offset) => offset > 10);
  assert.is.not(bench.log.prefix.fingerprint, pinned.fingerprint);
  files.beginTurn();
  assert.ok(bench.stream(pinned).equals(expected));
  assert.is(baseOf(disk.readFd(fd, filePosition, length)), 2);
  files.beginTurn();
  assert.is(bench.folders().length, 1);
  bench.closeCleanly();
  assert.is(disk.openFiles, 0);
});

test('a trim during a cleaning keeps the input until the swap, and stays in effect', () => {
  const bench = PrefixBench.compacted();
  const cleaning = bench.begin(36);
  bench.log.setLogStart(32);
  bench.disk.drain();
  assert.ok(bench.log.swapPrefix(bench.clean(cleaning)));
  bench.disk.drain();
  assert.equal(bench.read().map(baseOf), [32, 34, 36, 38]);
  assert.equal(segmentOffsets(bench.disk.list(DIRECTORY)), [30, 40]);
  assert.is(bench.folders().length, 1);
});

const OVERTAKERS: Record<string, (bench: PrefixBench) => void> = {
  'a trim past its end': ({ log }) => log.setLogStart(30),
  'a reset': ({ log }) => log.startOver(),
  'another swap': (bench) => bench.compact(26, () => true),
  'a shutdown': ({ log }) => log.closeCleanly(),
  'a truncation': (bench) => {
    bench.log.truncateTo({ offset: 28, marks: 2 });
    bench.append({ records: 2 });
  },
};
for (const [name, overtake] of Object.entries(OVERTAKERS)) {
  test(`a cleaning is discarded after ${name}`, () => {
    const bench = PrefixBench.compacted();
    const staged = bench.clean(bench.begin(30));
    overtake(bench);
    assert.not(bench.log.swapPrefix(staged));
    assert.not(bench.disk.exists(staged.folder));
  });
}

test('a failed sync of a staged file discards it and leaves the log writable', () => {
  const bench = PrefixBench.compacted();
  const stream = bench.stream(bench.log.prefix.export());
  for (const pattern of [/compacted.*\.log$/, /manifest$/, /compacted-\d+$/]) {
    bench.disk.failSync = pattern;
    assert.throws(() => bench.receive(stream), /EIO/);
    assert.throws(() => bench.compact(30, () => true), /EIO/);
    assert.equal([bench.log.failure, bench.folders().length], [null, 1]);
  }
});

test('retention deletes cleaned segments, does not count hidden bytes, and ends the prefix', () => {
  const bench = PrefixBench.compacted();
  const { log, disk } = bench;
  const first = firstFile(bench);
  const proposal = (retentionBytes: number, retentionMs: number) => {
    log.setConfig({ ...log.config, retentionBytes, retentionMs });
    return log.applyRetention(100, 40);
  };
  assert.equal([proposal(9 * 95 + 1, -1), proposal(9 * 95, -1)], [null, 20]);
  assert.equal([proposal(-1, 81), proposal(-1, 80), proposal(-1, 70)], [null, 20, 30]);
  log.setLogStart(20);
  disk.drain();
  assert.equal([disk.exists(first), log.prefix.sizeBytes], [false, 95]);
  log.setLogStart(30);
  disk.drain();
  assert.equal([bench.folders(), log.prefix.endOffset], [[], 0]);
});

test('a flipped bit anywhere in a cleaned batch is found and never served', () => {
  const bench = PrefixBench.compacted();
  const path = firstFile(bench);
  for (let position = 95; position < 190; position++) {
    bench.disk.flipBit(path, position, position % 8);
    assert.throws(() => bench.read(), isCorrupt);
    assert.equal(damagedFiles(bench), [path]);
    bench.disk.flipBit(path, position, position % 8);
  }
});

const DAMAGE: Record<string, (disk: MemoryDisk, file: string, folder: string) => void> = {
  'a flipped base offset': (disk, file) => disk.flipBit(file, 95 + 7),
  'a missing segment': (disk, file) => disk.unlink(file),
  'a short segment': (disk, file) =>
    disk.createDurableFile(file, disk.contents(file).subarray(0, 95)),
  'a missing folder': (disk, _file, folder) => disk.removeTree(folder),
};
for (const [name, damage] of Object.entries(DAMAGE)) {
  test(`${name} leaves the tail whole, is not copied, and is repaired by an install`, () => {
    const bench = PrefixBench.compacted();
    const batches = bench.read();
    const stream = bench.stream(bench.log.prefix.export());
    bench.closeCleanly();
    damage(bench.disk, firstFile(bench), `${DIRECTORY}/${bench.folders()[0]}`);
    assert.ok(damagedFiles(bench).length > 0);
    restart(bench);
    assert.throws(() => bench.compact(30, () => true), isCorrupt);
    assert.throws(() => bench.stream(bench.log.prefix.export()), isCorrupt);
    restart(bench);
    bench.scrub();
    assert.ok(bench.log.prefix.damage);
    assert.throws(() => bench.read(), isCorrupt);
    assert.equal([bench.read(24).length, bench.log.isRecovering], [8, false]);
    assert.ok(bench.log.swapPrefix(bench.receive(stream)));
    assert.equal([bench.read(), bench.log.prefix.damage], [batches, null]);
  });
}

test('corruption in the hidden head of a tail segment has no effect', () => {
  const bench = PrefixBench.compacted();
  const batches = bench.read();
  for (const position of [16, 95 + 9])
    bench.disk.flipBit(segmentPath(DIRECTORY, 20, 'log'), position);
  assert.equal(bench.read(), batches);
  restart(bench);
  bench.scrub();
  assert.equal([bench.read(), bench.log.scrub.finding], [batches, null]);
  assert.is(bench.log.offsetForTimestamp(27)?.offset, 27);
});

test('a cleaning fails on any corrupt header field in the tail', () => {
  const bench = PrefixBench.filled(10);
  const path = segmentPath(DIRECTORY, 0, 'log');
  for (let position = 95; position < 95 + 24; position++) {
    bench.disk.flipBit(path, position);
    assert.throws(() => bench.compact(10, () => true), /corrupt record batch at offset 2/);
    bench.disk.flipBit(path, position);
  }
});

test('an install rejects a corrupt, short or overlong stream', () => {
  const bench = PrefixBench.compacted();
  const stream = bench.stream(bench.log.prefix.export());
  const bad = [stream.subarray(0, -1), Buffer.concat([stream, Buffer.of(0)]), Buffer.alloc(9)];
  for (let at = 0; at < stream.length; at += 37) {
    bad.push(Buffer.from(stream).fill(stream.readUInt8(at) ^ 0x80, at, at + 1));
  }
  for (const bytes of bad) assert.throws(() => bench.receive(bytes), isCorrupt);
  assert.is(bench.folders().length, 1);
});

test('the prefix survives the loss of one manifest and of the replica state', () => {
  const bench = PrefixBench.compacted();
  const batches = bench.read();
  bench.closeCleanly();
  bench.disk.flipBit(`${DIRECTORY}/${bench.folders()[0]}/manifest`, 30);
  bench.disk.createDurableFile(`${DIRECTORY}/replica-state`, Buffer.alloc(100));
  restart(bench);
  assert.ok(bench.kinds().includes('state-lost'));
  assert.equal([bench.read(), `${bench.log.prefix.state}`], [batches, 'state at 24']);
  assert.equal([bench.log.repairFolder(), damagedFiles(bench)], [['manifest'], []]);
});

test.run();
