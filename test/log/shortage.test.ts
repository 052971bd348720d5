/** A log that temporarily cannot open or read files rejects changes and loses nothing. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Prng } from '#src/base/prng.js';
import { FileCache } from '#src/log/disk/file-cache.js';
import { MemoryDisk } from '#src/testing/memory-disk.js';
import { Bench, DIRECTORY } from './support.js';

const small = { segmentBytes: 1_000, indexIntervalBytes: 100 };
const isFull = (e: { code: string }) => e.code === 'STORAGE_FULL';

test('without a free descriptor a batch is refused, and everything is as it was before', () => {
  const disk = new MemoryDisk();
  const bench = new Bench(disk).open({ config: small });
  bench.startEpoch(1);
  let end = 0;
  // Wherever the bound hits: in the middle of a roll, at the files of the indexes, at the folder.
  for (let spare = 0; spare < 6; spare++) {
    for (let i = 0; i < 30; i++) {
      disk.descriptorsMax = disk.openFiles + spare;
      try {
        bench.append({ records: 2, valueBytes: 100 });
      } catch (error) {
        assert.ok(isFull(error as { code: string }), String(error));
        assert.is(bench.log.logEnd.offset, end);
        disk.descriptorsMax = Number.MAX_SAFE_INTEGER;
        bench.append({ records: 2, valueBytes: 100 });
      }
      end += 2;
      disk.drain();
    }
  }
  disk.descriptorsMax = Number.MAX_SAFE_INTEGER;
  assert.is(bench.log.failure, null);
  assert.is(bench.log.logEnd.offset, 360);
  for (let at = 0; at < 360; at += 2) assert.is(bench.log.locate(at, 1, 360)?.baseOffset, at);
});

test('a log that was killed before its first checkpoint opens on a full disk', () => {
  const disk = new MemoryDisk();
  const before = new Bench(disk).open({ config: small });
  before.startEpoch(1);
  before.append({ records: 2, valueBytes: 100 });
  before.log.syncTo(() => undefined);
  disk.drain();
  disk.crash('all', new Prng(1));
  disk.capacityBytes = 0;
  const { log } = new Bench(disk).open({ config: small });
  assert.is(log.logEnd.offset, 2);
});

test('a segment whose indexes can not be rebuilt now keeps its length', () => {
  for (const damage of ['no descriptor', 'no read']) {
    const disk = new MemoryDisk();
    const before = new Bench(disk).open({ config: small });
    before.startEpoch(1);
    for (let i = 0; i < 40; i++) before.append({ records: 2, valueBytes: 100 });
    disk.drain();
    before.closeCleanly();
    for (const name of disk.list(DIRECTORY).filter((file) => file.endsWith('index'))) {
      disk.createDurableFile(`${DIRECTORY}/${name}`, Buffer.alloc(0));
    }
    const { log } = new Bench(disk).open({ config: small, isCleanStop: true });
    if (damage === 'no read') disk.failRead = /0{20}\.log/;
    else disk.descriptorsMax = disk.openFiles;
    assert.throws(() => log.locate(2, 10_000, 80));
    disk.failRead = null;
    disk.descriptorsMax = Number.MAX_SAFE_INTEGER;
    assert.is(log.locate(2, 10_000, 80)?.baseOffset, 2, damage);
    assert.is(log.locate(0, 10_000, 80)?.baseOffset, 0, damage);
  }
});

test('a roll that fails half-way leaves nothing that looks like a segment', () => {
  for (const suffix of ['index', 'timeindex', 'log']) {
    const disk = new MemoryDisk();
    const bench = new Bench(disk).open({ config: small });
    const append = (): Buffer => bench.append({ records: 2, valueBytes: 100 });
    bench.startEpoch(1);
    bench.wal.flushNow();
    append();
    // Not the first segment's.
    disk.failOpen = new RegExp(`[1-9]\\.${suffix}$`);
    assert.throws(() => {
      for (let i = 0; i < 10; i++) append();
    }, isFull);
    disk.failOpen = null;
    // The segment grows beyond the place where the next one was to begin.
    bench.log.setConfig({ ...bench.log.config, segmentBytes: 2_000 });
    append();
    bench.log.setConfig({ ...bench.log.config, segmentBytes: 1_000 });
    for (let i = 0; i < 10; i++) append();
    const { logEnd } = bench.log;
    disk.crash('all', new Prng(1));
    bench.open({ config: small });
    assert.equal(bench.log.logEnd, logEnd, `${suffix}: ${bench.kinds().join()}`);
    assert.not(bench.log.isRecovering);
  }
});

test('a sync without a free descriptor is retried in the next iteration', () => {
  const disk = new MemoryDisk();
  const files = new FileCache(disk);
  files.beginTurn();
  const bench = new Bench(disk).open({ files });
  bench.startEpoch(1);
  bench.wal.flushNow();
  for (let i = 0; i < 3; i++) bench.append();
  const { openFiles } = disk;
  // Enough for the folder, and not for its parent.
  disk.descriptorsMax = openFiles + 1;
  const heard: string[] = [];
  bench.log.syncTo((error, { offset }) => heard.push(error?.message ?? `synced to ${offset}`));
  files.beginTurn();
  disk.drain();
  assert.equal(heard, []);
  assert.is(disk.openFiles, openFiles, 'what was opened is closed again');
  bench.log.truncateTo({ offset: 2, marks: 1 });
  disk.descriptorsMax = Number.MAX_SAFE_INTEGER;
  files.beginTurn();
  disk.drain();
  assert.equal(heard, ['synced to 2']);
  assert.is(bench.log.failure, null);
  assert.is(disk.openFiles, openFiles);
});

test('a truncation without a free descriptor fails the log', () => {
  const disk = new MemoryDisk();
  const bench = new Bench(disk).open({ config: small });
  bench.startEpoch(1);
  bench.wal.flushNow();
  for (let i = 0; i < 20; i++) bench.append({ records: 2, valueBytes: 100 });
  disk.drain();
  disk.descriptorsMax = disk.openFiles;
  const isFailed = (e: { code: string }) => e.code === 'STORAGE_FAILED';
  assert.throws(() => bench.log.truncateTo({ offset: 2, marks: 1 }), isFailed);
  disk.descriptorsMax = Number.MAX_SAFE_INTEGER;
  assert.throws(() => bench.append(), isFailed);
  disk.crash('all', new Prng(1));
  bench.open({ config: small });
  assert.equal(bench.log.logEnd, { offset: 40, marks: 1 });
});

test.run();
