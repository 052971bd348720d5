/** After a durability change, recovery uses the setting under which the data was written. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Prng } from '#src/base/prng.js';
import { DEFAULT_LOG_CONFIG, type LogConfig } from '#src/log/log-config.js';
import { MemoryDisk } from '#src/testing/memory-disk.js';
import { Bench, sync } from './support.js';

const prng = new Prng(1);
const cached: LogConfig = { ...DEFAULT_LOG_CONFIG, durability: 'cached' };
const synced: LogConfig = { ...DEFAULT_LOG_CONFIG, durability: 'synced' };

/** Five batches and what was said of them are durable, the sixth is acknowledged. */
function write(bench: Bench, disk: MemoryDisk): void {
  for (let i = 0; i < 5; i++) bench.append();
  sync(bench, disk);
  bench.wal.flushNow();
  bench.append();
  sync(bench, disk);
}

function cutPower(bench: Bench, disk: MemoryDisk, config: LogConfig): void {
  disk.crash('none', prng);
  bench.open({ config, isPageCacheLost: true });
}

test('data acknowledged while cached can be lost after a switch to synced', () => {
  const disk = new MemoryDisk();
  const bench = new Bench(disk).open({ config: cached });
  bench.startEpoch(1);
  write(bench, disk);
  cutPower(bench, disk, synced);
  assert.ok(bench.log.isRecovering);
  assert.ok(bench.kinds().includes('page-cache-lost'));
});

test('a switch to cached is remembered even with stale metadata', () => {
  const disk = new MemoryDisk();
  const bench = new Bench(disk).open({ config: synced });
  bench.startEpoch(1);
  write(bench, disk);
  bench.wal.flushNow();
  bench.log.setConfig(cached);
  bench.append();
  sync(bench, disk);
  cutPower(bench, disk, synced);
  assert.ok(bench.log.isRecovering);
});

test('after a switch to synced and a full sync, nothing is lost', () => {
  const disk = new MemoryDisk();
  const bench = new Bench(disk).open({ config: cached });
  bench.startEpoch(1);
  write(bench, disk);
  bench.log.setConfig(synced);
  write(bench, disk);
  bench.wal.flushNow();
  cutPower(bench, disk, synced);
  assert.is(bench.log.isRecovering, false);
  assert.is(bench.log.logEnd.offset, 12);
});

test('what was truncated while a topic became cached does not come back after a kill', () => {
  const disk = new MemoryDisk();
  const batches = { fileBytes: 4_096, filesMax: 4 };
  const bench = new Bench(disk).open({ config: synced, batches });
  bench.startEpoch(1);
  for (let i = 0; i < 5; i++) bench.append();
  sync(bench, disk);
  bench.log.setConfig(cached);
  bench.log.truncateTo({ offset: 2, marks: 1 });
  bench.startEpoch(2);
  for (let i = 0; i < 4; i++) bench.append();
  sync(bench, disk);
  disk.crash('all', prng);
  bench.open({ config: cached, batches });
  assert.equal([bench.log.isRecovering, bench.log.logEnd.offset], [false, 6]);
});

test.run();
