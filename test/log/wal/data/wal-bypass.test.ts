/** Which partitions skip the data WAL. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { WalBypass } from '#src/log/wal/data/wal-bypass.js';
import { GROUP } from '../../support.js';

const KIB = 1 << 10;
const GROUPS = Array.from({ length: 20 }, (_, partition) => ({ ...GROUP, partition }));

/** Batch size of each partition, each of which writes `count` batches per tick. */
function run(bypass: WalBypass, ticks: number, count: number, sizes: readonly number[]): number[] {
  for (let tick = 0; tick < ticks; tick++) {
    for (const group of GROUPS.slice(0, sizes.length)) {
      for (let i = 0; i < count; i++) bypass.note(group, sizes[group.partition] as number);
    }
    bypass.tick();
  }
  return GROUPS.filter((group) => bypass.includes(group)).map(({ partition }) => partition);
}

const each = (partitions: number, bytes: number): number[] => Array(partitions).fill(bytes);

test('heavy partitions skip the WAL, and light ones beside them do not', () => {
  const sizes = [64 * KIB, 100, 64 * KIB, ...each(17, KIB)];
  assert.equal(run(new WalBypass(), 10, 8, sizes), [0, 2]);
});

test('small batches, a low rate and many heavy partitions stay in the WAL', () => {
  assert.equal(run(new WalBypass(), 40, 1_000, each(6, KIB)), []);
  assert.equal(run(new WalBypass(), 40, 1, each(6, 64 * KIB)), []);
  assert.is(run(new WalBypass(), 40, 8, each(8, 64 * KIB)).length, 8);
  assert.equal(run(new WalBypass(), 40, 8, each(9, 64 * KIB)), []);
});

test('a partition stays heavy through a short stall only', () => {
  const bypass = new WalBypass();
  run(bypass, 20, 8, each(3, 64 * KIB));
  assert.equal(run(bypass, 3, 0, []), [0, 1, 2]);
  assert.equal(run(bypass, 10, 0, []), []);
});

test('two partitions skip the WAL with small batches too, until a third is written', () => {
  const bypass = new WalBypass();
  assert.ok(run(bypass, 1, 1_100, each(2, KIB)).includes(1));
  assert.equal(run(bypass, 1, 1_100, each(3, KIB)), []);
});

test.run();
