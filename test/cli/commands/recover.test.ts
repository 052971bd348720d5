/** A cluster that has lost two of its three disks goes on with the third, and has three again. */
import { cpSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { killNode } from '../../broker/admin.js';
import { lograft, TestCluster } from '../../support/cluster.js';
import { waitInSync } from '../../support/in-sync.js';
import { tempDir } from '../../support/temp-dir.js';

const TOPIC = 'kept';
const VALUES = Array.from({ length: 50 }, (_, i) => `value-${i}`);
const LOST = [2, 3];

const cluster = await TestCluster.start();
await cluster.createTopic(TOPIC, 2);
await cluster.mustRun(['produce', TOPIC], { input: `${VALUES.join('\n')}\n` });
await waitInSync(cluster, 'all');

function recover(...args: readonly string[]): ReturnType<TestCluster['run']> {
  return cluster.run(['cluster', 'recover', ...args]);
}

/** Holds the old disks as another host would: without the survivor's directory beside them. */
const otherHost = tempDir('other-host');
const backup = tempDir('backup');

async function assertRefusedOnOtherHost(id: number, dataDir = otherHost): Promise<void> {
  const where = ['--data', dataDir, '--nodes', '3', '--base-port', String(cluster.basePort)];
  const { status, stderr } = await lograft(['broker', '--id', String(id), ...where]);
  assert.is(status, 1, stderr);
  assert.match(stderr, /was declared lost/);
}

test('nobody who runs, or is not known, is given up', async () => {
  const running = await recover('--lost', '2', '--accept-loss');
  assert.is(running.status, 1);
  assert.match(running.stderr, /node 2 is running/);
  const unknown = await recover('--lost', '7');
  assert.match(unknown.stderr, /there is no node 7; the nodes are 1, 2, 3/);
});

test('nothing is given up where a majority is left', async () => {
  await killNode(cluster, 3);
  const { status, stdout } = await recover('--lost', '3', '--accept-loss');
  assert.is(status, 0);
  assert.match(stdout, /a majority is left without node 3/);
});

test('it says what may be lost, and does nothing before that is accepted', async () => {
  await killNode(cluster, 2);
  const { status, stdout } = await recover('--lost', '2,3');
  assert.is(status, 0);
  assert.match(stdout, /the metadata log/);
  assert.match(stdout, /kept; lost may be, by partition, 0: from \d+ on, 1: from \d+ on/);
  assert.match(stdout, /Nothing was changed/);
});

test('the node that is left leads, keeps what it has, and takes records', async () => {
  const { status, stderr } = await recover('--lost', '2,3', '--accept-loss');
  assert.is(status, 0, stderr);
  assert.equal((await cluster.consumed(TOPIC)).sort(), [...VALUES].sort());
  await cluster.mustRun(['produce', TOPIC], { input: 'afterwards\n' });
});

test('`start` refuses the old disks', async () => {
  for (const id of LOST) {
    const { status, stderr } = await cluster.run(['start', String(id)]);
    assert.is(status, 1);
    assert.match(stderr, /was declared lost/);
    assert.match(stderr, `lograft node replace ${id}`);
    renameSync(join(cluster.dataDir, `node-${id}`), join(otherHost, `node-${id}`));
  }
  cpSync(join(otherHost, 'node-3'), join(backup, 'node-3'), { recursive: true });
});

test('it is the same after a restart, which remembers nobody else', async () => {
  await killNode(cluster, 1);
  await cluster.startNode(1);
  assert.is((await cluster.consumed(TOPIC)).length, VALUES.length + 1);
});

test('old disks that are started on another host stop, and the new records stay', async () => {
  await Promise.all(LOST.map((id) => assertRefusedOnOtherHost(id)));
  assert.ok((await cluster.consumed(TOPIC)).includes('afterwards'));
});

test('the others come back with new disks, and count', async () => {
  for (const id of LOST) {
    await cluster.startNode(id);
    await cluster.mustRun(['node', 'replace', String(id)]);
  }
  await cluster.mustRun(['node', 'quorum', '1,2,3']);
  await waitInSync(cluster, 'all');
  await killNode(cluster, 1);
  assert.is((await cluster.consumed(TOPIC)).length, VALUES.length + 1);
  await cluster.mustRun(['produce', TOPIC], { input: 'with two of three\n' });
});

test('they start again without the one that founded the cluster with others', async () => {
  for (const id of LOST) await killNode(cluster, id);
  await Promise.all(LOST.map((id) => cluster.startNode(id)));
  await cluster.mustRun(['produce', TOPIC], { input: 'without a founder\n' });
  assert.is((await cluster.consumed(TOPIC)).length, VALUES.length + 3);
});

test('a node that joined after the recovery refuses an old disk too', async () => {
  await killNode(cluster, 3);
  await assertRefusedOnOtherHost(3, backup);
});

test('an old disk that was refused once does not start while no peer runs', async () => {
  await killNode(cluster, 2);
  await assertRefusedOnOtherHost(3, backup);
});

test.after(() => cluster.down());
test.run();
