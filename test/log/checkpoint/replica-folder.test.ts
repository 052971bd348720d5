/** When a partition directory's metadata files are written. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Prng } from '#src/base/prng.js';
import { MemoryDisk } from '#src/testing/memory-disk.js';
import { Bench, DIRECTORY, GROUP } from '../support.js';

const small = { segmentBytes: 1_000, indexIntervalBytes: 100 };

test('the epoch file follows the log start with a checkpoint, and a clean close', () => {
  const disk = new MemoryDisk();
  const bench = new Bench(disk).open({ config: small });
  const lines = (): string[] =>
    disk.contents(`${DIRECTORY}/leader-epoch-checkpoint`).toString().split('\n');
  bench.startEpoch(3);
  for (let i = 0; i < 9; i++) bench.append({ records: 2, valueBytes: 100 });
  assert.equal(lines(), ['0', '1', '3 0', '']);
  bench.log.setLogStart(4);
  bench.append();
  assert.equal(lines(), ['0', '1', '3 0', ''], 'retention writes no file of its own');
  bench.log.checkpoint();
  assert.equal(lines(), ['0', '1', '3 4', '']);
  bench.log.setLogStart(6);
  disk.drain();
  bench.log.closeCleanly();
  assert.equal(lines(), ['0', '1', '3 6', '']);
});

test('a log in which nothing happens writes no checkpoint', () => {
  const disk = new MemoryDisk();
  const bench = new Bench(disk).open({ config: small });
  const syncsOf = (act: () => void): number => {
    const before = disk.counters.syncs;
    act();
    disk.drain();
    return disk.counters.syncs - before;
  };
  const checkpoint = (): void => bench.log.checkpoint();
  bench.startEpoch(1);
  bench.append();
  assert.ok(syncsOf(checkpoint) > 0);
  assert.is(syncsOf(checkpoint), 0);
  bench.append();
  assert.ok(syncsOf(checkpoint) > 0);
  disk.crash('all', new Prng(1));
  bench.open({ config: small });
  assert.ok(syncsOf(checkpoint) > 0, 'what recovery found');
  assert.is(syncsOf(checkpoint), 0);
});

test('an empty log has partition.metadata and needs no sync', () => {
  const disk = new MemoryDisk();
  const bench = new Bench(disk).open({ config: small });
  const { syncs } = disk.counters;
  bench.startEpoch(1);
  bench.log.syncTo(() => {});
  disk.drain();
  assert.is(disk.counters.syncs, syncs + 1, 'the write-ahead log');
  bench.log.checkpoint();
  bench.closeCleanly();
  assert.equal(disk.list(DIRECTORY), ['partition.metadata']);
  for (const isCleanStop of [true, false]) {
    disk.crash('none', new Prng(1));
    bench.open({ config: small, isCleanStop, isPageCacheLost: true });
    assert.equal(bench.log.logEnd, { offset: 0, marks: 1 });
    assert.is(bench.log.isRecovering, false);
  }
  bench.append();
  bench.log.syncTo(() => {});
  disk.drain();
  disk.crash('none', new Prng(2));
  bench.open({ config: small, isPageCacheLost: true });
  assert.equal(bench.log.logEnd, { offset: 1, marks: 1 });
});

test('the periodic checkpoint creates files for many control entries, space permitting', () => {
  const disk = new MemoryDisk();
  const bench = new Bench(disk).open({ config: small });
  for (let epoch = 1; epoch <= 64; epoch++) bench.startEpoch(epoch);
  disk.capacityBytes = 0;
  bench.startEpoch(65);
  assert.equal(disk.list(DIRECTORY), ['partition.metadata'], 'a mark makes no files');
  bench.log.checkpoint();
  assert.is(bench.log.failure, null);
  disk.capacityBytes = Number.MAX_SAFE_INTEGER;
  bench.append();
  bench.wal.flushNow();
  disk.crash('all', new Prng(1));
  bench.open({ config: small });
  assert.equal(bench.log.logEnd, { offset: 1, marks: 65 });
  assert.is(bench.log.isRecovering, false);
});

test('a checkpoint drops the WAL records of a log without batches', () => {
  const disk = new MemoryDisk();
  const bench = new Bench(disk).open({ config: small });
  for (let epoch = 1; epoch <= 65; epoch++) bench.startEpoch(epoch);
  assert.is(bench.wal.ops(GROUP).length, 65);
  bench.log.checkpoint();
  disk.drain();
  assert.is(bench.wal.ops(GROUP).length, 0);
  disk.crash('none', new Prng(1));
  bench.open({ config: small, isPageCacheLost: true });
  assert.equal(bench.log.logEnd, { offset: 0, marks: 65 });
  assert.is(bench.log.isRecovering, false);
});

test.run();
