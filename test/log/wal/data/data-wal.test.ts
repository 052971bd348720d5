/** The data WAL: commits and file recycling. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Prng } from '#src/base/prng.js';
import { replayDataWal } from '#src/log/wal/data/data-wal-replay.js';
import { DataWal } from '#src/log/wal/data/data-wal.js';
import type { LogConfig } from '#src/log/log-config.js';
import { MemoryDisk } from '#src/testing/memory-disk.js';
import { Bench, DIRECTORY, GROUP, makeBatch } from '../../support.js';

const WAL = '/data/wal';
const batches = { fileBytes: 4_096, filesMax: 4 };

/** A log with its first sync behind it: that one always takes the files, too. */
function settledBench(disk: MemoryDisk, config: Partial<LogConfig> = {}): Bench {
  const bench = new Bench(disk).open({ batches, config });
  bench.startEpoch(1);
  bench.append();
  bench.log.syncTo(() => {});
  disk.drain();
  return bench;
}

/** Eleven batches a file. Nobody waits for them, so that their segments are not synced. */
function fillFiles(bench: Bench, disk: MemoryDisk, count: number): void {
  bench.batches?.tick();
  for (let i = 0; i < count; i++) {
    // The next file is made in the background.
    disk.drain();
    bench.append({ valueBytes: 200 });
  }
}

function isSynced(bench: Bench, disk: MemoryDisk): boolean {
  let isDone = false;
  bench.log.syncTo((error) => {
    assert.is(error, null);
    isDone = true;
  });
  disk.drain();
  return isDone;
}

test('a commit makes batches durable without a sync of their segment', () => {
  const disk = new MemoryDisk();
  const bench = settledBench(disk);
  const { syncs } = disk.counters;
  for (let i = 0; i < 5; i++) bench.append({ valueBytes: 100 });
  assert.ok(isSynced(bench, disk));
  assert.is(disk.counters.syncs - syncs, 1, 'one file was synced');
  assert.is(bench.log.synced.offset, 6);
  disk.crash('none', new Prng(0));

  const again = new Bench(disk).open({ batches, isPageCacheLost: true });
  assert.is(again.drained?.batches, 6);
  assert.is(again.log.logEnd.offset, 6);
  assert.not(again.log.isRecovering);
});

test('files are recycled oldest first, in any order of sync completion', () => {
  const due: (() => void)[] = [];
  const disk = new MemoryDisk({ schedule: (run) => due.push(run) });
  const endAll = (): void => {
    while (due.length > 0) due.pop()?.();
  };
  const bench = new Bench(disk).open({ batches: { ...batches, filesMax: 32 } });
  bench.startEpoch(1);
  for (let i = 0; i < 40; i++) {
    bench.batches?.tick();
    bench.append({ valueBytes: 200 });
    bench.log.syncTo(() => {});
    endAll();
  }
  const begun = (): number => {
    const names = disk.list(WAL).filter((name) => name.endsWith('.batches'));
    return names.filter((name) => disk.contents(`${WAL}/${name}`).readInt32LE(0) !== 0).length;
  };
  const all = begun();
  assert.ok(all > 2);
  bench.batches?.reclaim();
  // When its segments are synced the log lets go of all files but the last one.
  while (begun() === all) due.shift()?.();
  due.pop()?.();
  disk.crash('none', new Prng(0));
  const again = new Bench(disk).open({ batches, isPageCacheLost: true });
  assert.equal([again.drained?.isDamaged, again.log.logEnd.offset], [false, 40]);
});

test('large and small batches span several files', () => {
  const disk = new MemoryDisk();
  const bench = new Bench(disk).open({ batches: { fileBytes: 256 << 10, filesMax: 8 } });
  bench.startEpoch(1);
  const all: Buffer[] = [];
  for (let i = 0; i < 60; i++) {
    all.push(bench.append({ valueBytes: i % 3 === 0 ? 40_000 : 50 }));
    bench.log.syncTo(() => {});
    bench.batches?.tick();
    disk.drain();
  }
  disk.crash('none', new Prng(1));
  const again = new Bench(disk).open({ batches, isPageCacheLost: true });
  assert.is(again.log.logEnd.offset, 60);
  assert.not(again.log.isRecovering);
  const bytes = disk.contents(`${DIRECTORY}/00000000000000000000.log`);
  assert.ok(bytes.equals(Buffer.concat(all)));
});

test('a full WAL falls back to syncing the segment', () => {
  const disk = new MemoryDisk();
  const bench = new Bench(disk).open({ batches: { fileBytes: 1_024, filesMax: 2 } });
  bench.startEpoch(1);
  for (let i = 0; i < 8; i++) {
    // Every other batch is larger than a file.
    bench.append({ valueBytes: i % 2 === 0 ? 2_000 : 20 });
    bench.log.syncTo(() => {});
    disk.drain();
    disk.drain();
  }
  assert.is(bench.log.synced.offset, 8);
  disk.crash('none', new Prng(2));
  const again = new Bench(disk).open({ batches, isPageCacheLost: true });
  assert.is(again.log.logEnd.offset, 8);
  assert.not(again.log.isRecovering);
});

test('full files are free again when segments are synced, and only then', () => {
  const disk = new MemoryDisk();
  const bench = settledBench(disk);
  const fill = (): void => {
    for (let i = 0; i < 40; i++) {
      bench.append({ valueBytes: 200 });
      bench.log.syncTo(() => {});
      disk.drain();
      bench.batches?.tick();
      disk.drain();
    }
  };
  fill();
  const names = disk.list(WAL).filter((name) => name.endsWith('.batches'));
  assert.ok(names.length <= batches.filesMax, `${names.length} files`);
  fill();
  fill();
  assert.is(bench.log.synced.offset, 121);
  disk.crash('none', new Prng(3));
  const again = new Bench(disk).open({ batches, isPageCacheLost: true });
  assert.is(again.log.logEnd.offset, 121);
  assert.not(again.log.isRecovering);
});

test('a power failure in the first write to a recycled file is not corruption', () => {
  const two = { fileBytes: 16 << 10, filesMax: 2 };
  for (let seed = 0; seed < 150; seed++) {
    const disk = new MemoryDisk();
    const bench = new Bench(disk).open({ batches: two });
    bench.startEpoch(1);
    const append = (count: number): void => {
      for (let i = 0; i < count; i++) bench.append({ valueBytes: 900 });
      bench.log.syncTo(() => {});
    };
    for (let i = 0; i < 20 + (seed % 50); i++) {
      append(1);
      disk.drain();
      bench.batches?.tick();
      disk.drain();
    }
    const synced = bench.log.synced.offset;
    // Three pages on their way to the disk, which may keep any of them.
    append(12);
    disk.crash('random', new Prng(seed));
    const again = new Bench(disk).open({ batches: two, isPageCacheLost: true });
    assert.not(again.drained?.isDamaged, `seed ${seed}`);
    assert.ok(again.log.logEnd.offset >= synced, `seed ${seed}`);
  }
});

test('what was truncated does not come back', () => {
  const disk = new MemoryDisk();
  const bench = settledBench(disk);
  for (let i = 0; i < 6; i++) bench.append({ valueBytes: 300, tag: 'old' });
  assert.ok(isSynced(bench, disk));
  bench.log.truncateTo({ offset: 3, marks: 1 });
  bench.startEpoch(2);
  const kept = bench.append({ valueBytes: 40, tag: 'new' });
  assert.ok(isSynced(bench, disk));
  disk.crash('none', new Prng(4));

  const again = new Bench(disk).open({ batches, isPageCacheLost: true });
  assert.is(again.log.logEnd.offset, 4);
  assert.not(again.log.isRecovering);
  const bytes = disk.contents(`${DIRECTORY}/00000000000000000000.log`);
  assert.ok(bytes.subarray(bytes.length - kept.length).equals(kept));
});

test('synced batches survive a power failure as a partition leaves and rejoins the WAL', () => {
  const large = { fileBytes: 4 << 20, filesMax: 4 };
  // Heavy after the second step, and light again after a few small batches.
  const sizes = [900_000, 900_000, 40_000, 50, 50, 50, 40_000, 50];
  for (let steps = 1; steps <= sizes.length; steps++) {
    const disk = new MemoryDisk();
    const bench = new Bench(disk).open({ batches: large });
    bench.startEpoch(1);
    const all: Buffer[] = [];
    for (const valueBytes of sizes.slice(0, steps)) {
      all.push(bench.append({ valueBytes }));
      assert.ok(isSynced(bench, disk));
      bench.batches?.tick();
    }
    bench.append();
    disk.crash('none', new Prng(steps));
    const again = new Bench(disk).open({ batches: large, isPageCacheLost: true });
    assert.is(again.log.logEnd.offset, steps);
    assert.not(again.log.isRecovering);
    assert.ok(disk.contents(`${DIRECTORY}/00000000000000000000.log`).equals(Buffer.concat(all)));
    if (steps === 3) assert.is(again.drained?.batches, 2, 'the third batch skipped the WAL');
    if (steps === 8) assert.ok((again.drained?.batches ?? 0) > 2, 'later ones did not');
  }
});

test('a failed sync fails the log, and is not tried again', () => {
  const disk = new MemoryDisk();
  const bench = settledBench(disk);
  bench.append();
  disk.failSync = /batches$/;
  const errors: string[] = [];
  bench.log.syncTo((error) => errors.push(error?.message ?? 'none'));
  disk.drain();
  assert.is(errors.length, 1);
  assert.match(errors[0] as string, /write-ahead log cannot be written/);
  disk.failSync = null;
  const { syncs } = disk.counters;
  assert.throws(() => bench.append(), /write-ahead log/);
  bench.batches?.commit((error) => errors.push(error?.message ?? 'none'));
  assert.is(errors.length, 2);
  assert.is(disk.counters.syncs, syncs);
});

test('a removed partition is not replayed', () => {
  const disk = new MemoryDisk();
  disk.makeDirectory(WAL);
  const wal = DataWal.open({ disk, directory: WAL, ...batches });
  const place = { segmentBase: 0, filePosition: 0 };
  const bytes = makeBatch({ baseOffset: 0, leaderEpoch: 1 });
  assert.ok(wal.append(GROUP, place, bytes, 0, bytes.length));
  wal.remove(GROUP);
  wal.commitNow();
  wal.closeAbruptly();
  disk.makeDirectory(DIRECTORY);
  const drained = replayDataWal({ disk, directory: WAL, folderOf: () => DIRECTORY });
  assert.equal(drained, { batches: 0, bytes: 0, isDamaged: false });
});

test('a file that was not finished when the disk was full is removed, and the node starts', () => {
  const disk = new MemoryDisk();
  disk.makeDirectory(WAL);
  disk.createDurableFile(`${WAL}/00000000.batches`, Buffer.alloc(100));
  disk.capacityBytes = 200;
  const wal = DataWal.open({ disk, directory: WAL, ...batches });
  assert.is(wal.failure, null);
  assert.equal(disk.list(WAL), []);
});

test('the WAL opens without files on a full disk', () => {
  const disk = new MemoryDisk({ capacityBytes: 1_000 });
  disk.makeDirectory(WAL);
  const wal = DataWal.open({ disk, directory: WAL, ...batches });
  const bytes = makeBatch({ baseOffset: 0, leaderEpoch: 1 });
  assert.not(wal.append(GROUP, { segmentBase: 0, filePosition: 0 }, bytes, 0, bytes.length));
  assert.is(wal.failure, null);
  disk.capacityBytes = Number.POSITIVE_INFINITY;
  for (let i = 0; i < 300; i++) wal.tick();
  disk.drain();
  disk.drain();
  assert.ok(wal.append(GROUP, { segmentBase: 0, filePosition: 0 }, bytes, 0, bytes.length));
});

test('a partition that closes while its segments are synced does not keep the files', () => {
  const disk = new MemoryDisk();
  const bench = settledBench(disk);
  const wal = bench.batches as DataWal;
  fillFiles(bench, disk, 60);
  wal.commit(() => {});
  disk.drain();
  wal.tick();
  assert.ok(disk.pendingSyncs > 0, 'its segment is being synced');
  bench.log.closeAbruptly();
  disk.drain();
  wal.remove(GROUP);
  wal.commit(() => {});
  disk.drain();
  wal.tick();
  disk.drain();
  const other = { ...GROUP, partition: 1 };
  const bytes = makeBatch({ baseOffset: 0, leaderEpoch: 1, valueBytes: 200 });
  for (let i = 0; i < 25; i++) {
    const isTaken = wal.append(other, { segmentBase: 0, filePosition: 0 }, bytes, 0, bytes.length);
    assert.ok(isTaken, `batch ${i}`);
  }
});

test('without a free descriptor segments are synced later', () => {
  const disk = new MemoryDisk();
  const bench = settledBench(disk, { segmentBytes: 1_000 });
  const wal = bench.batches as DataWal;
  fillFiles(bench, disk, 36);
  wal.commit(() => {});
  disk.drain();
  const logs = (): number => disk.list(DIRECTORY).filter((name) => name.endsWith('.log')).length;
  // The name of a new segment is to be synced with the others, and the folder opened for it.
  for (const before = logs(); logs() === before; ) bench.append({ valueBytes: 200 });
  disk.descriptorsMax = disk.openFiles;
  wal.tick();
  disk.descriptorsMax = Number.MAX_SAFE_INTEGER;
  disk.drain();
  assert.is(bench.log.failure, null);
  assert.is(disk.pendingSyncs, 0);
  wal.tick();
  assert.ok(disk.pendingSyncs > 0, 'the next tick tries again');
});

test.run();
