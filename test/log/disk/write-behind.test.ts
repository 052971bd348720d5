/** Buffered writes on a slow disk: reads, sync order, renames and failures. */
import { WRITE_BEHIND_BYTES_MAX } from '#src/base/limits.js';
import type { DiskFile } from '#src/log/disk/disk.js';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Bench, PATH } from './write-bench.js';

test('a fast disk is written at once', () => {
  const { disk, inner } = new Bench();
  const file = disk.openFile(PATH, 'create');
  disk.writeAt(file, 0, Buffer.from('abc'), 0, 3);
  assert.is(inner.contents(PATH).toString(), 'abc');
  assert.is(disk.isBehind, false);
  assert.is(disk.writtenTo(file), Infinity);
});

test('small contiguous writes in one iteration are coalesced', () => {
  const bench = new Bench();
  const { disk, inner } = bench;
  const [a, b] = [PATH, '/data/b'].map((path) => disk.openFile(path, 'create'));
  const before = inner.counters.writes;
  for (let i = 0; i < 10; i++) {
    bench.write(a as DiskFile, `a${i}`, 2 * i);
    bench.write(b as DiskFile, `b${i}`, 2 * i);
  }
  assert.is(bench.inFile, 'a0', 'the first one does not wait');
  disk.endTurn();
  assert.is(bench.inFile, 'a0a1a2a3a4a5a6a7a8a9');
  assert.is(inner.contents('/data/b').toString(), 'b0b1b2b3b4b5b6b7b8b9');
  assert.is(inner.counters.writes - before, 4);
  assert.not(disk.isBehind);
});

test('any call that could observe a coalesced write flushes it', () => {
  const look: readonly ((bench: Bench, file: DiskFile) => void)[] = [
    (bench, file) => assert.is(bench.read(file), 'onetwo'),
    ({ disk }, file) => disk.sync(file, () => {}),
    ({ disk }, file) => disk.syncLater(file, () => {}),
    ({ disk }, file) => disk.syncNow(file),
    ({ disk }, file) => assert.is(disk.writtenTo(file), Infinity),
    ({ disk }) => assert.not(disk.isBehind),
    ({ disk }) => assert.is(disk.fileSize(PATH), 6),
    ({ disk }, file) => disk.truncate(file, 6),
    ({ disk }, file) => disk.close(file),
    ({ disk }, file) => disk.closeLater(file),
    ({ disk }) => disk.finish(),
    // Elsewhere in the file, and too large to wait.
    (bench, file) => bench.write(file, 'w', 5),
    (bench, file) => bench.write(file, 'x'.repeat(20_000), 6),
  ];
  for (const act of look) {
    const bench = new Bench();
    const file = bench.disk.openFile(PATH, 'create');
    bench.write(file, 'one', 0);
    bench.write(file, 'two', 3);
    assert.is(bench.inFile, 'one', act.toString());
    act(bench, file);
    assert.match(bench.inFile, /^onetw/, act.toString());
  }
});

test('a failed coalesced write is reported to its waiters', () => {
  const bench = new Bench();
  const { disk, inner } = bench;
  const file = disk.openFile(PATH, 'create');
  bench.write(file, 'one', 0);
  bench.write(file, 'two', 3);
  inner.capacityBytes = 3;
  disk.endTurn();
  assert.ok(disk.isBehind);
  assert.is(bench.read(file), 'onetwo');
  const heard: (Error | null)[] = [];
  disk.sync(file, (error) => heard.push(error));
  inner.drain();
  assert.match(heard[0]?.message ?? '', /buffered data cannot be written/);
  assert.throws(() => bench.write(file, 'three', 6), /buffered data cannot be written/);
});

test('writes are not coalesced on a nearly full disk', () => {
  const bench = new Bench();
  const file = bench.disk.openFile(PATH, 'create');
  bench.inner.capacityBytes = 1 << 20;
  bench.write(file, 'one', 0);
  bench.write(file, 'two', 3);
  assert.is(bench.inFile, 'onetwo');
});

test('writes after a stall are buffered and readable', () => {
  const bench = new Bench();
  const { disk, inner } = bench;
  const file = bench.begin();
  assert.equal(bench.told, [true]);
  bench.write(file, 'second ', 6);
  bench.write(file, 'third ', 13);
  bench.write(file, 'fourth', 19);
  assert.is(bench.inFile, 'first ');
  assert.is(bench.read(file), 'first second third fourth');
  assert.is(bench.read(file, 9, 8), 'cond thir');
  assert.is(disk.fileSize(PATH), 25);
  assert.ok(disk.isBehind);
  assert.is(disk.writtenTo(file), 6);
  const before = inner.counters.writes;
  inner.drain();
  assert.is(bench.inFile, 'first second third fourth');
  assert.is(inner.counters.writes - before, 2, 'what gathers is one write');
  assert.not(disk.isBehind);
  assert.is(bench.read(file), 'first second third fourth');
});

test('overlapping and sparse buffered writes are readable', () => {
  const bench = new Bench();
  const file = bench.begin('0123456789');
  bench.write(file, 'ab', 2);
  bench.write(file, 'c', 3);
  bench.write(file, 'far', 12);
  assert.is(bench.read(file), '01ac456789\0\0far');
  bench.disk.finish();
  assert.is(bench.inFile, '01ac456789\0\0far');
});

test('slow mode ends once the buffer is empty and writes stop stalling', () => {
  const bench = new Bench();
  const { disk, inner } = bench;
  const file = bench.begin();
  inner.hasStalled = false;
  bench.write(file, 'x', 6);
  inner.drain();
  assert.ok(disk.isSlow, 'too early');
  bench.nowMs = 1_000;
  bench.write(file, 'y', 7);
  bench.write(file, 'z', 8);
  assert.ok(disk.isSlow, 'something waits');
  inner.drain();
  assert.not(disk.isSlow);
  assert.equal(bench.told, [true, false]);
  bench.write(file, '!', 9);
  assert.is(bench.inFile, 'first xyz!');
});

test('a sync completes after all earlier writes', () => {
  const bench = new Bench();
  const { disk, inner } = bench;
  const file = bench.begin();
  bench.write(file, 'a', 6);
  bench.write(file, 'b', 7);
  const heard: string[] = [];
  disk.sync(file, (error) => heard.push(`sync ${error}`));
  disk.syncLater(file, (error) => heard.push(`later ${error}`));
  assert.is(bench.syncs, 0);
  inner.drain(1);
  assert.is(bench.syncs, 0, 'b is not in the file');
  inner.drain();
  assert.equal(heard, ['sync null', 'later null']);
  assert.is(bench.syncs, 2);
  disk.sync(file, () => heard.push('nothing waits'));
  inner.drain();
  assert.is(heard.at(-1), 'nothing waits');
});

test('a blocking call flushes earlier writes', () => {
  const bench = new Bench();
  const { disk } = bench;
  const file = bench.begin();
  bench.write(file, 'abcdef', 6);
  bench.write(file, 'gh', 12);
  disk.truncate(file, 8);
  assert.is(bench.inFile, 'first ab');
  bench.write(file, 'XY', 8);
  disk.syncNow(file);
  assert.is(bench.inFile, 'first abXY');
  assert.is(bench.syncs, 1);
  assert.is(bench.read(file), 'first abXY');
});

test('a blocking call waits only for its own file', () => {
  const bench = new Bench();
  const { disk, inner } = bench;
  const file = bench.begin();
  const other = disk.openFile('/data/b', 'create');
  bench.write(file, 'a', 6);
  bench.write(file, 'b', 7);
  bench.write(other, 'one', 0);
  bench.write(other, 'two', 3);
  disk.truncate(other, 4);
  assert.is(bench.inFile, 'first ');
  assert.is(inner.contents('/data/b').toString(), 'onet');
  inner.drain();
  assert.is(bench.inFile, 'first ab');
  assert.is(inner.contents('/data/b').toString(), 'onet');
});

test('a descriptor stays open until its writes are done, a name may change or go before', () => {
  const bench = new Bench();
  const { disk, inner } = bench;
  const file = bench.begin();
  bench.write(file, 'a', 6);
  bench.write(file, 'b', 7);
  disk.rename(PATH, '/data/moved');
  bench.write(file, 'c', 8);
  disk.close(file);
  const again = disk.openFile('/data/moved', 'existing');
  assert.is(bench.read(again), 'first abc');
  inner.drain();
  assert.is(inner.contents('/data/moved').toString(), 'first abc');
  bench.write(again, 'd', 9);
  disk.unlink('/data/moved');
  const fresh = disk.openFile('/data/moved', 'create');
  assert.is(bench.read(fresh), '');
  assert.is(bench.read(again), 'first abcd');
  bench.write(fresh, 'new', 0);
  disk.close(again);
  disk.close(fresh);
  assert.is(inner.openFiles, 2);
  inner.drain();
  assert.is(inner.openFiles, 0);
  assert.is(inner.contents('/data/moved').toString(), 'new');
});

test('buffered writes follow their directory', () => {
  const bench = new Bench();
  const { disk, inner } = bench;
  bench.begin();
  disk.makeDirectory('/data/p');
  const file = disk.openFile('/data/p/log', 'create');
  bench.write(file, 'inside', 0);
  disk.rename('/data/p', '/data/q');
  assert.is(disk.fileSize('/data/q/log'), 6);
  disk.removeTree('/data/q');
  assert.not(disk.isBehind);
  disk.close(file);
  inner.drain();
  assert.is(inner.openFiles, 1);
});

test('a failed write fails all later operations on the file', () => {
  const bench = new Bench();
  const { disk, inner } = bench;
  const file = bench.begin();
  const other = disk.openFile('/data/b', 'create');
  bench.write(file, 'lost', 6);
  bench.write(file, 'behind', 10);
  bench.write(other, 'fine', 0);
  const heard: string[] = [];
  const hear =
    (who: string) =>
    (error: Error | null): void =>
      void heard.push(`${who} ${(error as NodeJS.ErrnoException | null)?.code}`);
  disk.sync(file, hear('sync'));
  disk.sync(other, hear('other'));
  inner.capacityBytes = 6;
  inner.drain(1);
  inner.capacityBytes = Number.MAX_SAFE_INTEGER;
  inner.drain();
  assert.equal(heard, ['sync STORAGE_FAILED', 'other undefined']);
  assert.is(bench.inFile, 'first ');
  assert.is(bench.read(file), 'first lostbehind', 'until the log has stopped');
  assert.is(disk.writtenTo(file), 6);
  assert.throws(() => bench.write(file, 'more', 16), /cannot be written/);
  assert.throws(() => disk.syncNow(file), /cannot be written/);
  assert.throws(() => disk.truncate(file, 0), /cannot be written/);
  let isLate = false;
  disk.sync(file, (error) => {
    assert.ok(isLate, 'never before sync returns');
    hear('again')(error);
  });
  isLate = true;
  inner.drain();
  assert.is(heard.at(-1), 'again STORAGE_FAILED');
  assert.is(bench.syncs, 1, 'the file that failed is never synced');
  bench.write(other, 'and well', 4);
  disk.finish();
  assert.is(inner.contents('/data/b').toString(), 'fineand well');
});

test('reopening a log clears its earlier write failures', () => {
  const bench = new Bench();
  const { disk, inner } = bench;
  const file = bench.begin();
  bench.write(file, 'lost', 6);
  inner.capacityBytes = 6;
  inner.drain();
  inner.capacityBytes = Number.MAX_SAFE_INTEGER;
  disk.close(file);
  assert.is(disk.clearWriteFailure('/dat'), false);
  const again = disk.openFile(PATH, 'create');
  assert.throws(() => bench.write(again, 'more', 6), /cannot be written/);
  assert.is(disk.clearWriteFailure('/data'), true);
  assert.is(bench.read(again), 'first ');
  bench.write(again, 'more', 6);
  disk.finish();
  assert.is(bench.inFile, 'first more');
});

test('a failed sync is never retried, even by a queued request', () => {
  const bench = new Bench();
  const file = bench.begin();
  const errors: (string | null)[] = [];
  const note = (error: Error | null): void => void errors.push(error?.message ?? null);
  bench.disk.sync(file, note);
  bench.write(file, 'second', 6);
  bench.disk.sync(file, note);
  bench.inner.failSync = /./;
  bench.inner.drain(1);
  bench.inner.failSync = null;
  bench.inner.drain();
  bench.disk.sync(file, note);
  bench.inner.drain();
  assert.is(errors.length, 3);
  assert.ok(
    errors.every((error) => error !== null && /EIO/.test(error)),
    errors.join(', '),
  );
  assert.is(bench.syncs, 1);
  // Whoever opens it anew has read it, and may believe what he read.
  bench.disk.close(file);
  const again = bench.disk.openFile(PATH, 'create');
  bench.disk.sync(again, note);
  bench.inner.drain();
  assert.is(errors.at(-1), null);
});

test('other failures are deferred during a blocking call', () => {
  const bench = new Bench();
  const { disk, inner } = bench;
  const file = bench.begin();
  const other = disk.openFile('/data/b', 'create');
  bench.write(file, 'lost', 6);
  bench.write(other, 'fine', 0);
  let heard: unknown = null;
  disk.sync(file, (error) => {
    heard = error;
  });
  inner.capacityBytes = 6;
  assert.throws(() => disk.truncate(other, 1), /cannot be written/);
  assert.is(heard, null);
  inner.drain();
  assert.instance(heard, Error);
});

test('buffering is limited by free space and the memory bound', () => {
  const bench = new Bench();
  const { disk, inner } = bench;
  const file = bench.begin();
  bench.write(file, 'a', 6);
  inner.capacityBytes = 1 << 20;
  bench.write(file, 'b', 7);
  assert.is(bench.inFile, 'first ab', 'with little room nothing is taken on trust');
  inner.capacityBytes = 8;
  assert.throws(() => bench.write(file, 'c', 8), /ENOSPC/);
  inner.capacityBytes = Number.MAX_SAFE_INTEGER;
  const piece = Buffer.alloc(WRITE_BEHIND_BYTES_MAX / 4, 'p');
  for (let i = 0; i < 4; i++) disk.writeAt(file, 8 + i * piece.length, piece, 0, piece.length);
  assert.is(inner.contents(PATH).length, 8);
  disk.writeAt(file, 8 + 4 * piece.length, piece, 0, piece.length);
  assert.is(inner.contents(PATH).length, 8 + 4 * piece.length);
  disk.finish();
  assert.is(inner.contents(PATH).length, 8 + 5 * piece.length);
});

test('writeSoon is independent of other writes, and syncs wait for it', () => {
  const bench = new Bench();
  const { disk, inner } = bench;
  const file = disk.openFile(PATH, 'create');
  const heard: string[] = [];
  disk.writeSoon(file, 0, Buffer.from('word'));
  assert.is(bench.inFile, '');
  assert.is(bench.read(file), 'word');
  disk.sync(file, () => heard.push(bench.inFile));
  inner.drain();
  assert.equal(heard, ['word']);
  assert.not(disk.isBehind);
  assert.not(disk.isSlow);
});

test.run();
