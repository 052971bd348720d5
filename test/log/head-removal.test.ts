/** Freeing the deleted head of a segment, and replay of the data WAL after deletions. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Prng } from '#src/base/prng.js';
import { REPLICA_STATE, segmentOffsets } from '#src/log/segment/names.js';
import { MemoryDisk } from '#src/testing/memory-disk.js';
import { Bench, DIRECTORY, sync } from './support.js';

const batches = { fileBytes: 64 << 10, filesMax: 4 };

/** A log with ten acknowledged batches, all of them still in the data WAL. */
function filled() {
  const disk = new MemoryDisk();
  const bench = new Bench(disk).open({ batches });
  bench.startEpoch(1);
  const written = Array.from({ length: 10 }, () => bench.append({ valueBytes: 2_000 }));
  sync(bench, disk);
  return { disk, bench, written };
}

function bytesFrom({ log, disk }: Bench, from: number): Buffer {
  const parts: Buffer[] = [];
  for (let offset = from; offset < log.logEnd.offset; offset++) {
    const range = log.locate(offset, 1, log.logEnd.offset);
    assert.ok(range);
    const bytes = Buffer.alloc(range.length);
    disk.readAt(range, range.filePosition, bytes, 0, bytes.length);
    parts.push(bytes);
  }
  return Buffer.concat(parts);
}

const segmentsOn = (disk: MemoryDisk) => segmentOffsets(disk.list(DIRECTORY));

test('replay restores no deleted segment if the disk was too full for a checkpoint', () => {
  const { disk, bench } = filled();
  disk.capacityBytes = disk.usedBytes;
  bench.log.setLogStart(10);
  disk.drain();
  assert.not(disk.exists(`${DIRECTORY}/${REPLICA_STATE}`));
  disk.capacityBytes = disk.usedBytes;
  disk.crash('all', new Prng(0));
  const again = new Bench(disk).open({ batches });
  assert.is(again.drained?.batches, 0);
  assert.equal([again.log.logEnd.offset, again.log.isRecovering], [10, false]);
});

test('a crash at any step keeps the live batches', () => {
  let isDone = false;
  for (let steps = 0; !isDone; steps++) {
    assert.ok(steps < 100, 'the removal ends');
    for (let seed = 0; seed < 12; seed++) {
      const { disk, bench, written } = filled();
      bench.log.setLogStart(7);
      bench.log.removeDeletedHead(0, (error) => assert.is(error, null));
      disk.drain(steps);
      isDone = disk.pendingSyncs === 0;
      const keep = seed === 0 ? 'all' : seed === 1 ? 'none' : 'random';
      disk.crash(keep, new Prng(seed));
      const again = new Bench(disk).open({ batches, isPageCacheLost: keep !== 'all' });
      assert.not(again.log.isRecovering, `step ${steps}, seed ${seed}`);
      const from = again.log.logStartOffset;
      assert.ok(from <= 7 && bytesFrom(again, from).equals(Buffer.concat(written.slice(from))));
      if (isDone) assert.equal([segmentsOn(disk), again.drained?.batches], [[7, 10], 0]);
    }
  }
});

test('a truncation during the copy cancels it, and one after it reaches the copy', () => {
  for (const isAfter of [false, true]) {
    const { disk, bench, written } = filled();
    bench.log.setLogStart(7);
    bench.log.removeDeletedHead(0, (error) => assert.is(error, null));
    if (isAfter) disk.drain();
    bench.log.truncateTo({ offset: 9, marks: 1 });
    bench.startEpoch(2);
    const expected = Buffer.concat([...written.slice(7, 9), bench.append()]);
    sync(bench, disk);
    assert.equal(segmentsOn(disk), [isAfter ? 7 : 0]);
    disk.crash('none', new Prng(0));
    const again = new Bench(disk).open({ batches, isPageCacheLost: true });
    assert.ok(bytesFrom(again, 7).equals(expected));
  }
});

test('a copy that does not fit changes nothing', () => {
  const { disk, bench, written } = filled();
  bench.log.setLogStart(7);
  disk.capacityBytes = disk.usedBytes + 1_000;
  const errors: unknown[] = [];
  bench.log.removeDeletedHead(0, (error) => errors.push(error?.message));
  disk.drain();
  assert.match(String(errors), /no space left/);
  assert.is(bench.log.failure, null);
  assert.not(disk.list(DIRECTORY).some((name) => name.endsWith('.log.tmp')));
  assert.ok(bytesFrom(bench, 7).equals(Buffer.concat(written.slice(7))));
});

test('retention.bytes by batch never leaves less than the limit', () => {
  const { bench, written } = filled();
  const size = (written[0] as Buffer).length;
  const startFor = (retentionBytes: number, highWatermark = 10) => {
    bench.log.setConfig({ ...bench.log.config, retentionBytes });
    return bench.log.applyRetentionBytes(highWatermark);
  };
  const limits = [-1, 0, 1, 3 * size, 3 * size + 1, 10 * size, 11 * size];
  const starts = limits.map((limit) => startFor(limit));
  assert.equal(starts, [null, 10, 9, 7, 6, null, null]);
  assert.is(startFor(1, 4), 4);
});

test.run();
