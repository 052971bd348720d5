/** A log on a file system where creating and syncing files is slow. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { FileToCreate } from '#src/log/disk/disk.js';
import { segmentPath } from '#src/log/segment/names.js';
import { WriteBehind } from '#src/log/disk/write-behind.js';
import { MemoryDisk } from '#src/testing/memory-disk.js';
import { Bench, DIRECTORY, HandClock, makeBatch } from '../support.js';

const MIB = 1 << 20;
const FIRST = segmentPath(DIRECTORY, 0, 'log');

/** Makes files that are asked for beside the log when it is told to. */
class MoodyDisk extends MemoryDisk {
  readonly #waiting: (() => void)[] = [];

  override createFilesLater(files: readonly FileToCreate[], done: (are: boolean) => void): void {
    this.#waiting.push(() => {
      for (const { path } of files) this.close(this.openFile(path, 'create'));
      done(true);
    });
  }

  calmDown(): void {
    for (const make of this.#waiting.splice(0)) make();
  }
}

function append(bench: Bench, valueBytes: number): void {
  const bytes = makeBatch({ baseOffset: bench.log.logEnd.offset, leaderEpoch: 0, valueBytes });
  const header = { lastOffsetDelta: 0, maxTimestamp: 0, leaderEpoch: 0 };
  bench.log.appendBatch(bytes, 0, bytes.length, header);
}

test('a large segment keeps growing until the next one is ready', () => {
  const disk = new MoodyDisk();
  const bench = new Bench(disk).open({ config: { segmentBytes: 4 * MIB } });
  bench.startEpoch(0);
  for (let i = 0; i < 8; i++) append(bench, MIB);
  assert.equal(segmentsOf(disk), [FIRST]);
  disk.calmDown();
  append(bench, MIB);
  assert.equal(segmentsOf(disk), [FIRST, segmentPath(DIRECTORY, 8, 'log')]);
});

test('a deferred roll is bounded', () => {
  const disk = new MoodyDisk();
  const bench = new Bench(disk).open({ config: { segmentBytes: 4 * MIB } });
  bench.startEpoch(0);
  for (let i = 0; i < 18; i++) append(bench, 16 * MIB);
  assert.is(segmentsOf(disk).length, 2);
});

test('a small segment rolls exactly at its limit', () => {
  const disk = new MoodyDisk();
  const bench = new Bench(disk).open({ config: { segmentBytes: 64 << 10 } });
  bench.startEpoch(0);
  for (let i = 0; i < 4; i++) append(bench, 40 << 10);
  assert.is(segmentsOf(disk).length, 4);
});

test('the first batches are buffered until partition.metadata is synced', () => {
  const inner = new MemoryDisk();
  const bench = new Bench(new WriteBehind({ disk: inner, clock: new HandClock() })).open();
  bench.startEpoch(0);
  inner.drain();
  const { syncs } = inner.counters;
  append(bench, 100);
  append(bench, 100);
  assert.is(inner.counters.syncs, syncs, 'nobody waited for the disk');
  assert.is(inner.contents(FIRST).length, 0);
  assert.ok(bench.log.isBehind);
  inner.drain();
  assert.is(inner.contents(FIRST).length, bench.log.sizeBytes);
});

function segmentsOf(disk: MemoryDisk): string[] {
  const names = disk.list(DIRECTORY).filter((name) => name.endsWith('.log'));
  return names.map((name) => `${DIRECTORY}/${name}`);
}

test.run();
