/** A log whose writes wait for a slow disk: what an acknowledgement needs, and what readers see. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Prng } from '#src/base/prng.js';
import type { LogRange } from '#src/log/log-types.js';
import { WriteBehind } from '#src/log/disk/write-behind.js';
import { MemoryDisk } from '#src/testing/memory-disk.js';
import { Bench, HandClock } from '../support.js';

/** A log with one batch in its file; everything later waits. */
function begin(durability: 'synced' | 'cached') {
  const inner = new MemoryDisk();
  const disk = new WriteBehind({ disk: inner, clock: new HandClock() });
  const bench = new Bench(disk).open({ config: { durability } });
  bench.startEpoch(1);
  const first = bench.append({ valueBytes: 1_000 });
  bench.log.syncTo(() => {});
  inner.drain();
  inner.hasStalled = true;
  // The write that is slow itself reaches the file.
  const second = bench.append({ valueBytes: 1_000 });
  assert.ok(disk.isSlow);
  return { inner, disk, bench, filed: Buffer.concat([first, second]) };
}

test('cached waits for the page cache, not for the disk', () => {
  const { inner, bench } = begin('cached');
  const { syncs } = inner.counters;
  let isCached = false;
  bench.append();
  bench.log.syncTo((error) => {
    assert.is(error, null);
    isCached = true;
  });
  assert.not(isCached, 'the bytes would be gone with the process');
  inner.drain();
  assert.ok(isCached);
  assert.is(inner.counters.syncs, syncs);
});

test('synced waits for the disk', () => {
  const { inner, bench } = begin('synced');
  const { syncs } = inner.counters;
  let isSynced = false;
  bench.append();
  bench.log.syncTo(() => {
    isSynced = true;
  });
  inner.drain();
  assert.ok(isSynced);
  assert.ok(inner.counters.syncs > syncs);
});

test('a failed write fails its acknowledgement, even for a cached topic', () => {
  const { inner, bench } = begin('cached');
  let failure: Error | null = null;
  bench.append();
  bench.log.syncTo((error) => {
    failure = error;
  });
  inner.capacityBytes = 0;
  inner.drain();
  assert.match(String(failure), /cannot be written/);
  assert.throws(() => bench.append(), /STORAGE_FAILED|cannot be written/);
});

test('a batch after a log-start entry is buffered until the entry is durable', () => {
  const inner = new MemoryDisk();
  const disk = new WriteBehind({ disk: inner, clock: new HandClock() });
  const bench = new Bench(disk).open({ config: { durability: 'cached' } });
  const { log } = bench;
  bench.startEpoch(1);
  const first = bench.append({ records: 5 });
  log.syncTo(() => {});
  inner.drain();
  const path = log.locate(0, 1, 5)?.path as string;
  const at = log.logEnd;
  log.appendControlEntry({ kind: 'log-start', epoch: 1, at, logStartOffset: 3 });
  const { syncs } = inner.counters;
  const second = bench.append();
  assert.is(inner.counters.syncs, syncs, 'the turn does not wait');
  assert.equal(inner.contents(path), first);
  let isCached = false;
  log.syncTo(() => {
    isCached = true;
  });
  assert.not(isCached);
  inner.drain();
  assert.ok(isCached);
  assert.equal(inner.contents(path), Buffer.concat([first, second]));
});

test('a range is complete whether it is in the file or buffered', () => {
  const { inner, bench, filed } = begin('cached');
  const waiting = Buffer.concat([bench.append(), bench.append()]);
  const { log } = bench;
  const locate = (offset: number): LogRange => log.locate(offset, 1 << 20, 4) as LogRange;
  const both = Buffer.from(locate(0).readBuffered() as Uint8Array);
  assert.equal(both, Buffer.concat([filed, waiting]));
  const inFile = log.locate(0, 1 << 20, 2) as LogRange;
  assert.is(inFile.readBuffered(), null);
  assert.equal(inner.readFd(inFile.fd, inFile.filePosition, inFile.length), filed);
  const behind = locate(2);
  assert.is(behind.nextOffset, 4);
  assert.equal(Buffer.from(behind.readBuffered() as Uint8Array), waiting);
  inner.drain();
  assert.is(behind.readBuffered(), null, 'it has reached the file');
  assert.equal(inner.readFd(behind.fd, behind.filePosition, behind.length), waiting);
  assert.is(locate(0).nextOffset, 4);
});

test('a large range ends with the file, so that it is not copied', () => {
  const { inner, bench } = begin('cached');
  for (let i = 0; i < 3; i++) bench.append({ valueBytes: 500_000 });
  inner.drain();
  bench.append();
  const range = bench.log.locate(0, 1 << 24, 6) as LogRange;
  assert.equal([range.nextOffset, range.readBuffered()], [5, null]);
});

test('a reopened log syncs its start offset before deleting segments', () => {
  const inner = new MemoryDisk();
  const disk = new WriteBehind({ disk: inner, clock: new HandClock() });
  const config = { segmentBytes: 1_000 };
  const bench = new Bench(disk).open({ config });
  bench.startEpoch(1);
  for (let i = 0; i < 4; i++) bench.append({ valueBytes: 900 });
  bench.log.syncTo(() => {});
  inner.drain();
  inner.hasStalled = true;
  bench.startEpoch(2);
  bench.log.setLogStart(2);
  bench.log.closeAbruptly();
  bench.openLog({ config });
  inner.crash('all', new Prng(1));
  const after = new Bench(inner).open({ config });
  assert.equal([after.log.isRecovering, after.log.logEnd.offset], [false, 4]);
});

test.run();
