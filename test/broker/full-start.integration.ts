/** Starting after a crash on a real disk without a free byte. Needs the right to mount. */
import { appendFileSync, existsSync, readdirSync, rmSync, statfsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { TestCluster } from '../support/cluster.js';
import { LoopDisk } from '../support/loop-disk.js';
import { testWith } from '../support/requires.js';
import { waitFor } from '../support/wait-for.js';
import { killNode } from './admin.js';
import { Recorder } from './recorder.js';

const MiB = 1 << 20;
const SETTINGS = ['num.shards=1', `log.wal.file.bytes=${MiB}`, `log.free.bytes.min=${MiB}`];

function fill(directory: string): void {
  for (const bytes of [MiB, 1024]) {
    const zeros = Buffer.alloc(bytes);
    const append = () => {
      for (let i = 0; i < 1 << 16; i++) appendFileSync(join(directory, 'filler'), zeros);
    };
    assert.throws(append, /ENOSPC/);
  }
}

/** Leaves the batches only in the data WAL, as a power failure can. */
function dropSegments(folder: string): void {
  for (const name of readdirSync(folder)) if (name.endsWith('.log')) rmSync(join(folder, name));
}

testWith(LoopDisk.missing(), 'tool')('the reserve lets nodes replay on full disks', async () => {
  const cluster = await TestCluster.start({ settings: SETTINGS });
  await cluster.down();
  const disks = cluster.nodeIds.map((id) => join(cluster.dataDir, `node-${id}`));
  for (const disk of disks) rmSync(join(disk, '.reserve'), { force: true });
  const mounts = disks.map((disk) => LoopDisk.attach(disk, 64 * MiB));
  await cluster.up();
  await cluster.createTopic('kept', 1);
  await cluster.createTopic('deleted', 1);
  const recorder = new Recorder(cluster, ['kept']);
  await recorder.writeMany('kept', 0, 20);
  const blocksOf = (disk: string) =>
    statSync(join(disk, '.reserve'), { throwIfNoEntry: false })?.blocks ?? 0;
  await waitFor('the reserves', () => disks.every((disk) => blocksOf(disk) * 512 >= 8 * MiB));
  for (const id of cluster.nodeIds) await killNode(cluster, id);
  for (const disk of disks) dropSegments(join(disk, 'kept-0'));
  for (const disk of disks) fill(disk);
  assert.ok(disks.every((disk) => statfsSync(disk).bavail < 16));

  await Promise.all(cluster.nodeIds.map((id) => cluster.startNode(id)));
  await cluster.mustRun(['topic', 'delete', 'deleted']);
  await waitFor('the deletion', () => !disks.some((disk) => existsSync(join(disk, 'deleted-0'))));
  await recorder.judge();
  await cluster.down();
  for (const mount of mounts) mount.close();
});

test.run();
