/** Directory ownership: the checkpoint has a checksum, partition.metadata does not. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { folderOwner } from '#src/log/recovery/recovery-state.js';
import { MemoryDisk } from '#src/testing/memory-disk.js';
import { Bench, DIRECTORY, TOPIC_ID } from './support.js';

const NAME_FILE = `${DIRECTORY}/partition.metadata`;
const OTHER = TOPIC_ID.replace('a', 'z');

function closedLog(): MemoryDisk {
  const disk = new MemoryDisk();
  const bench = new Bench(disk).open();
  bench.startEpoch(1);
  for (let i = 0; i < 5; i++) bench.append({});
  bench.closeCleanly();
  return disk;
}

test('name-restored: a corrupt partition.metadata does not change the owner', () => {
  const disk = closedLog();
  disk.createDurableFile(NAME_FILE, Buffer.from(`version: 0\ntopic_id: ${OTHER}`));
  assert.is(folderOwner(disk, DIRECTORY), TOPIC_ID);
  const bench = new Bench(disk).open({ isCleanStop: true });
  assert.equal(bench.kinds(), ['name-restored', 'clean-stop']);
  assert.is(bench.log.logEnd.offset, 5);
  assert.is(bench.log.isRecovering, false);
  bench.closeCleanly();
  assert.equal(new Bench(disk).open({ isCleanStop: true }).kinds(), ['clean-stop']);
});

test('without a checkpoint, partition.metadata decides', () => {
  const disk = closedLog();
  disk.unlink(`${DIRECTORY}/replica-state`);
  assert.is(folderOwner(disk, DIRECTORY), TOPIC_ID);
  disk.createDurableFile(NAME_FILE, Buffer.from(`version: 0\ntopic_id: ${OTHER}`));
  assert.is(folderOwner(disk, DIRECTORY), OTHER);
  assert.throws(
    () => new Bench(disk).open(),
    (error: { code?: string }) => error.code === 'DIRECTORY_FOREIGN',
  );
});

test.run();
