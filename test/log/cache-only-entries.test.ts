/** WAL records that `cached` acknowledgements do not sync, and recovery after losing one. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { Position } from '#src/base/position.js';
import { Prng } from '#src/base/prng.js';
import { Wal } from '#src/log/wal/state/wal.js';
import { MemoryDisk } from '#src/testing/memory-disk.js';
import { Bench, GROUP } from './support.js';

const config = { durability: 'cached' } as const;
const WAL = '/data/wal';

/** Ten batches in a folder that has its name. */
function begin(): { disk: MemoryDisk; bench: Bench } {
  const disk = new MemoryDisk();
  const bench = new Bench(disk).open({ config });
  bench.startEpoch(1);
  for (let i = 0; i < 10; i++) bench.append();
  bench.log.syncTo(() => undefined);
  disk.drain();
  return { disk, bench };
}

function moveStart(bench: Bench, logStartOffset: number): void {
  bench.log.appendControlEntry({
    kind: 'log-start',
    epoch: 1,
    at: bench.log.logEnd,
    logStartOffset,
  });
}

function beginSegment(bench: Bench, disk: MemoryDisk): void {
  const { config } = bench.log;
  bench.log.setConfig({ ...config, segmentBytes: 1 });
  bench.append();
  bench.log.setConfig(config);
  bench.log.syncTo(() => undefined);
  disk.drain();
}

/** How far the log is acknowledged without any help of the disk. */
function acknowledged({ log }: Bench): Position | null {
  let position: Position | null = null;
  log.syncTo((_error, synced) => {
    position = synced;
  });
  return position;
}

test('an acknowledgement does not wait for WAL records of another log', () => {
  const { bench } = begin();
  bench.wal.setHardState({ ...GROUP, partition: 7 }, { term: 3, votedFor: null });
  bench.wal.flush(() => assert.unreachable('the disk is busy'));
  bench.append();
  assert.equal(acknowledged(bench), { offset: 11, marks: 1 });
  bench.wal.setHardState(GROUP, { term: 2, votedFor: null });
  bench.append();
  assert.is(acknowledged(bench), null, 'its own ones are');
});

test('a log-start entry is synced only in the first segment', () => {
  const { disk, bench } = begin();
  moveStart(bench, 4);
  assert.is(acknowledged(bench), null);
  disk.drain();
  beginSegment(bench, disk);
  const { syncs } = disk.counters;
  moveStart(bench, 6);
  bench.append();
  assert.equal(acknowledged(bench), { offset: 12, marks: 3 });
  assert.is(disk.counters.syncs, syncs);
});

test('recovery truncates at a control entry lost in a power failure', () => {
  const { disk, bench } = begin();
  beginSegment(bench, disk);
  assert.equal(acknowledged(bench), { offset: 11, marks: 1 });
  bench.wal.tick();
  const words = disk.list(WAL).map((name) => [name, disk.contents(`${WAL}/${name}`)] as const);
  moveStart(bench, 6);
  bench.append();
  assert.equal(acknowledged(bench), { offset: 12, marks: 2 });
  disk.crash('all', new Prng(1));
  for (const [name, bytes] of words) disk.createDurableFile(`${WAL}/${name}`, bytes);
  bench.open({ config, isPageCacheLost: true });
  assert.equal(bench.log.logEnd, { offset: 11, marks: 1 });
  assert.ok(bench.kinds().includes('unknown-marks'));
  assert.ok(bench.log.isRecovering);
});

test('a switch to synced flushes the control entries', () => {
  const { disk, bench } = begin();
  beginSegment(bench, disk);
  moveStart(bench, 6);
  bench.append();
  bench.log.setConfig({ ...bench.log.config, durability: 'synced' });
  disk.crash('none', new Prng(1));
  const ops = Wal.open({ disk, directory: WAL }).ops(GROUP);
  assert.ok(ops.some(({ op }) => op.kind === 'mark' && op.mark.kind === 'log-start'));
});

test.run();
