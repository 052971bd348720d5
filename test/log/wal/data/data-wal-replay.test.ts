/** Replay of the data WAL after a crash. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Prng } from '#src/base/prng.js';
import { segmentPath } from '#src/log/segment/names.js';
import { replayDataWal } from '#src/log/wal/data/data-wal-replay.js';
import { MemoryDisk } from '#src/testing/memory-disk.js';
import { Bench, DIRECTORY, GROUP } from '../../support.js';

const batches = { fileBytes: 8_192, filesMax: 4 };
const FIRST = '/data/wal/00000000.batches';

/** A replica with so many batches, each committed by itself, that then lost its power. */
function crashed(count: number, disk = new MemoryDisk()): MemoryDisk {
  const bench = new Bench(disk).open({ batches });
  bench.startEpoch(1);
  for (let i = 0; i < count; i++) {
    bench.append({ valueBytes: 100 });
    bench.log.syncTo(() => {});
    disk.drain();
  }
  bench.batches?.tick();
  disk.crash('none', new Prng(0));
  return disk;
}

function reopened(disk: MemoryDisk): Bench {
  return new Bench(disk).open({ batches, isPageCacheLost: true });
}

/** Where the bytes of a batch lie in the batch log. */
function placeOf(disk: MemoryDisk, batch: Uint8Array): number {
  const at = disk.contents(FIRST).indexOf(batch);
  assert.ok(at > 0);
  return at;
}

test('an empty WAL replays nothing', () => {
  const bench = new Bench(new MemoryDisk()).open({ batches });
  assert.equal(bench.drained, { batches: 0, bytes: 0, isDamaged: false });
});

test('replay stops at a torn write', () => {
  const disk = new MemoryDisk();
  const bench = new Bench(disk).open({ batches });
  bench.startEpoch(1);
  const written: Buffer[] = [];
  for (let i = 0; i < 3; i++) written.push(bench.append({ valueBytes: 100 }));
  bench.log.syncTo(() => {});
  disk.drain();
  const torn = bench.append({ valueBytes: 100 });
  bench.append({ valueBytes: 100 });
  // Both reach the file, nobody was told; then the first one is lost.
  bench.batches?.commitNow();
  disk.flipBit(FIRST, placeOf(disk, torn) + 80);
  disk.crash('none', new Prng(0));
  const again = reopened(disk);
  assert.equal(again.drained?.isDamaged, false);
  assert.is(again.log.logEnd.offset, 3);
  assert.not(again.log.isRecovering);
});

test('a corrupt synced batch makes its replica recovering', () => {
  const disk = crashed(6);
  disk.flipBit(FIRST, placeOf(disk, Buffer.from('v-1-4;')));
  const again = reopened(disk);
  assert.is(again.drained?.isDamaged, true);
  assert.ok(again.kinds().includes('batches-lost'));
  assert.ok(again.log.isRecovering);
});

test('an invalid frame below a later syncedTo is corruption', () => {
  const disk = crashed(6);
  const at = placeOf(disk, Buffer.from('v-1-3;'));
  // The header of the next frame.
  const next = disk.contents(FIRST).indexOf(Buffer.from('abcdefghijklmnopqrstuv'), at);
  disk.flipBit(FIRST, next - 30);
  const again = reopened(disk);
  assert.is(again.drained?.isDamaged, true);
  assert.ok(again.log.isRecovering);
});

test('an interrupted replay can be repeated', () => {
  const disk = crashed(6);
  disk.failSync = /\.log$/;
  assert.throws(() => reopened(disk));
  disk.failSync = null;
  disk.crash('none', new Prng(0));
  const again = reopened(disk);
  assert.is(again.drained?.batches, 6);
  assert.is(again.log.logEnd.offset, 6);
  assert.not(again.log.isRecovering);
});

test('a replay whose sync fails closes its files', () => {
  const disk = crashed(6);
  disk.failSync = /\.log$/;
  assert.throws(() => replayDataWal({ disk, directory: '/data/wal', folderOf: () => DIRECTORY }));
  assert.is(disk.openFiles, 0);
});

test('a new run invalidates the previous one', () => {
  const disk = crashed(6);
  reopened(disk);
  disk.crash('none', new Prng(0));
  const again = reopened(disk);
  assert.is(again.drained?.batches, 0);
  assert.is(again.log.logEnd.offset, 6);
});

test('a file with an unsynced directory entry is made durable after a kill', () => {
  const disk = new MemoryDisk();
  const bench = new Bench(disk).open({ batches });
  bench.startEpoch(1);
  // The second file is being made in the background.
  while (disk.list('/data/wal').filter((name) => name.endsWith('.batches')).length < 2) {
    bench.append({ valueBytes: 500 });
    bench.log.syncTo(() => {});
    disk.drain();
    bench.batches?.tick();
  }
  disk.crash('all', new Prng(0));
  const again = new Bench(disk).open({ batches });
  for (let i = 0; i < 20; i++) {
    again.append({ valueBytes: 500 });
    again.log.syncTo(() => {});
    disk.drain();
  }
  const { synced } = again.log;
  disk.crash('none', new Prng(0));
  assert.is(reopened(disk).log.logEnd.offset, synced.offset);
});

test('a missing directory is skipped, and its replica reports the loss', () => {
  const disk = new MemoryDisk();
  const bench = new Bench(disk).open({ batches });
  bench.startEpoch(1);
  for (let i = 0; i < 3; i++) {
    bench.append();
    bench.log.syncTo(() => {});
    disk.drain();
  }
  // What was promised is noted with the next words that must be durable.
  bench.wal.setHardState(GROUP, { term: 1, votedFor: null });
  bench.wal.flushNow();
  disk.crash('none', new Prng(0));
  disk.removeTree(DIRECTORY);
  const again = reopened(disk);
  assert.is(again.drained?.batches, 0);
  assert.ok(again.log.isRecovering);
});

test('files of another size are taken over', () => {
  const disk = crashed(6);
  const larger = { fileBytes: 65_536, filesMax: 4 };
  const bench = new Bench(disk).open({ batches: larger, isPageCacheLost: true });
  assert.is(bench.log.logEnd.offset, 6);
  assert.is(disk.fileSize(FIRST), 65_536);
  bench.closeCleanly();
  const smaller = new Bench(disk).open({ batches: { fileBytes: 2_048, filesMax: 4 } });
  assert.is(smaller.log.logEnd.offset, 6);
});

test('segments deleted by retention are not restored', () => {
  const config = { segmentBytes: 600 };
  for (const keep of ['all', 'none'] as const) {
    const disk = new MemoryDisk();
    const bench = new Bench(disk).open({ batches, config });
    bench.startEpoch(1);
    for (let i = 0; i < 20; i++) {
      bench.append({ valueBytes: 100 });
      bench.log.syncTo(() => {});
      disk.drain();
    }
    // Three batches a segment: this one's first is below the log's start, and needed all the same.
    // No checkpoint knows of it yet.
    bench.log.setLogStart(13);
    disk.drain();
    disk.crash(keep, new Prng(0));
    if (keep === 'all') disk.capacityBytes = disk.usedBytes;
    const again = new Bench(disk).open({ batches, config, isPageCacheLost: keep === 'none' });
    assert.is(again.drained?.batches, 8);
    assert.is(again.log.logStartOffset, 13);
    assert.is(again.log.logEnd.offset, 20);
    assert.not(again.log.isRecovering);
    assert.not(disk.exists(segmentPath(DIRECTORY, 0, 'log')));
  }
});

test.run();
