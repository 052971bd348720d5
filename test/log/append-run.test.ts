/** Several batches appended with one write. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { readBatchHeader } from '#src/records/batch.js';
import { MemoryDisk } from '#src/testing/memory-disk.js';
import { Prng } from '#src/base/prng.js';
import { Bench, DIRECTORY, makeBatch, sync } from './support.js';

test('a run of batches takes one write and equals separate appends', () => {
  for (const segmentBytes of [400, 1 << 20]) {
    const disk = new MemoryDisk();
    const bench = new Bench(disk).open({ config: { segmentBytes } });
    bench.startEpoch(1);
    bench.append();
    const batches = [1, 2, 3].map((baseOffset) => makeBatch({ baseOffset, leaderEpoch: 1 }));
    const run = Buffer.concat(batches);
    const { writes } = disk.counters;
    bench.log.appendRun(run, 0, run.length, () => {
      let at = 0;
      for (const batch of batches) {
        bench.log.appendBatch(run, at, batch.length, readBatchHeader(run, at));
        at += batch.length;
      }
    });
    if (segmentBytes > run.length) assert.is(disk.counters.writes - writes, 1);
    assert.is(bench.log.logEnd.offset, 4);
    bench.append();
    assert.is(bench.log.locate(4, 1, 5)?.nextOffset, 5);
  }
});

test('an interrupted run keeps only the appended batches', () => {
  const disk = new MemoryDisk();
  const bench = new Bench(disk).open();
  bench.startEpoch(1);
  const first = makeBatch({ baseOffset: 0, leaderEpoch: 1 });
  const run = Buffer.concat([first, makeBatch({ baseOffset: 1, leaderEpoch: 1 })]);
  const append = (): void => {
    bench.log.appendBatch(run, 0, first.length, readBatchHeader(run, 0));
    throw new Error('broken off');
  };
  assert.throws(() => bench.log.appendRun(run, 0, run.length, append), 'broken off');
  assert.is(bench.log.logEnd.offset, 1);
  assert.is(disk.fileSize(`${DIRECTORY}/00000000000000000000.log`), first.length);
});

test('a roll in the middle of a run leaves the old segment without the rest', () => {
  const disk = new MemoryDisk();
  const bench = new Bench(disk).open({ config: { segmentMs: 1_000 } });
  bench.startEpoch(1);
  const times = [0, 500, 5_000];
  const batches = times.map((timestamp, baseOffset) =>
    makeBatch({ baseOffset, leaderEpoch: 1, timestamp }),
  );
  const run = Buffer.concat(batches);
  bench.log.appendRun(run, 0, run.length, () => {
    let at = 0;
    for (const batch of batches) {
      bench.log.appendBatch(run, at, batch.length, readBatchHeader(run, at));
      at += batch.length;
    }
  });
  const sizes = [0, 2].map((base) =>
    disk.fileSize(`${DIRECTORY}/${String(base).padStart(20, '0')}.log`),
  );
  const lengths = batches.map(({ length }) => length) as [number, number, number];
  assert.equal(sizes, [lengths[0] + lengths[1], lengths[2]]);
});

test('leftover bytes of a run lose no acknowledged batch after a power failure', () => {
  const seen = new Set<string>();
  for (let seed = 1; seed <= 40; seed++) {
    const disk = new MemoryDisk();
    const config = { segmentMs: 1_000 };
    const bench = new Bench(disk).open({ config });
    bench.startEpoch(1);
    bench.append({ timestamp: 0 });
    sync(bench, disk);
    const late = makeBatch({ baseOffset: 1, leaderEpoch: 1, timestamp: 5_000 });
    bench.log.appendRun(late, 0, late.length, () => {
      bench.log.appendBatch(late, 0, late.length, readBatchHeader(late, 0));
    });
    sync(bench, disk);
    bench.wal.flushNow();
    disk.crash('prefix', new Prng(seed));
    bench.open({ config, isPageCacheLost: true });
    assert.is(bench.log.logEnd.offset, 2);
    assert.is(bench.log.isRecovering, false);
    for (const kind of bench.kinds()) seen.add(kind);
    assert.is(bench.log.locate(0, 1_000, 2)?.nextOffset, 1);
  }
  assert.ok(seen.has('left-over-bytes'), [...seen].join());
});

test.run();
