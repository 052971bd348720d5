/** Recovery from the loss of two of three disks, and the return to three nodes. */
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

test('a running or unknown node cannot be declared lost', async () => {
  const running = await recover('--lost', '2', '--accept-loss');
  assert.is(running.status, 1);
  assert.match(running.stderr, /node 2 is running/);
  const unknown = await recover('--lost', '7');
  assert.match(unknown.stderr, /there is no node 7; the nodes are 1, 2, 3/);
});

test('no recovery is needed while a majority remains', async () => {
  await killNode(cluster, 3);
  const { status, stdout } = await recover('--lost', '3', '--accept-loss');
  assert.is(status, 0);
  assert.match(stdout, /a majority remains without node 3/);
});

test('without --accept-loss it only reports the possible loss', async () => {
  await killNode(cluster, 2);
  const { status, stdout } = await recover('--lost', '2,3');
  assert.is(status, 0);
  assert.match(stdout, /the metadata log/);
  assert.match(stdout, /kept; possible loss in partition 0: from offset \d+, 1: from offset \d+/);
  assert.match(stdout, /Nothing was changed/);
});

test('the survivor becomes leader, keeps its records and accepts writes', async () => {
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

test('the recovered membership survives a restart', async () => {
  await killNode(cluster, 1);
  await cluster.startNode(1);
  assert.is((await cluster.consumed(TOPIC)).length, VALUES.length + 1);
});

test('old disks that are started on another host stop, and the new records stay', async () => {
  await Promise.all(LOST.map((id) => assertRefusedOnOtherHost(id)));
  assert.ok((await cluster.consumed(TOPIC)).includes('afterwards'));
});

test('the lost nodes rejoin as voters with new disks', async () => {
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

test('the rejoined nodes restart without the survivor', async () => {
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

test.after(() => cluster.kill());
test.run();
