/**
 * Rolling restarts under load take a cluster of version 0.1.0 to TLS, and another one to a
 * secret that is then rotated. No send fails, and no handshake finds a mismatch.
 * time limit: 400 s
 */
import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { loadClusterConfig } from '#src/config/config.js';
import {
  readResolvedConfig,
  resolvedConfigFile,
  writeResolvedConfig,
} from '#src/config/node-config.js';
import { writeCertificates } from '../support/certificates.js';
import { lograft, TestCluster } from '../support/cluster.js';
import { runCommand } from '../support/command.js';
import { buildRelease, missingRelease, RELEASES } from '../support/release-build.js';
import { testWith } from '../support/requires.js';
import { listUsers, withConnection } from '../support/security-admin.js';
import { SteadyLoad } from '../support/steady-load.js';
import { tempDir } from '../support/temp-dir.js';

const TOPIC = 'orders';
const PARTITIONS = 3;
const folder = tempDir();
const file = join(folder, 'cluster.yml');

/** Restarts each node with these keys of cluster.yml. */
async function roll(cluster: TestCluster, keys: object): Promise<void> {
  writeFileSync(file, JSON.stringify({ nodes: cluster.nodeIds.map((id) => ({ id })), ...keys }));
  const { security } = loadClusterConfig({ cwd: folder, env: {}, file });
  writeResolvedConfig({ ...readResolvedConfig(resolvedConfigFile(cluster.dataDir)), security });
  // Node 2 both dials and accepts, so this order has each change in both roles.
  for (const id of ['2', '3', '1']) await cluster.mustRun(['restart', id], { timeoutMs: 100_000 });
}

async function underLoad(cluster: TestCluster, migrate: () => Promise<void>): Promise<void> {
  await cluster.createTopic(TOPIC, PARTITIONS);
  const load = new SteadyLoad(cluster.bootstrap, TOPIC);
  await load.start(PARTITIONS);
  await migrate().finally(() => load.stop());
  assert.equal(load.failures, []);
  assert.ok(load.acked.length > 0);
  assert.equal(load.lostFrom(await cluster.consumed(TOPIC)), []);
  for (const id of cluster.nodeIds) {
    const log = readFileSync(join(cluster.dataDir, `node-${id}/lograft.log`), 'utf8');
    assert.not.match(log, /"cause":"(method|secret|identity)"/);
  }
}

const RELEASE = RELEASES['0.1.0'];

testWith(missingRelease(RELEASE), 'tool')('upgrade to TLS and users, then add a node', async () => {
  const previous = await buildRelease(RELEASE);
  // `node add` compares the running configuration with the file that `up` was given.
  writeFileSync(file, JSON.stringify({ nodes: [1, 2, 3].map((id) => ({ id })) }));
  const cluster = await TestCluster.start({
    command: (args, options) =>
      args[0] === 'up'
        ? runCommand(process.execPath, [previous, ...args, '--config', file], options)
        : lograft(args, options),
  });
  const { tls } = await writeCertificates(folder, [1, 2, 3, 4]);
  const passwordFile = join(folder, 'password');
  writeFileSync(passwordFile, 'secret', { mode: 0o600 });
  const [a, b] = ['a', 'b'].map((name) => ({ name, passwordFile }));
  await underLoad(cluster, async () => {
    await roll(cluster, { tls, initialUsers: [a], peers: { security: 'none', accept: ['tls'] } });
    await roll(cluster, {
      tls,
      initialUsers: [a, b],
      peers: { security: 'tls', accept: ['none'] },
    });
    await roll(cluster, { tls, peers: { security: 'tls' } });
  });
  for (const address of cluster.bootstrap)
    assert.equal(await withConnection(address, listUsers), ['a', 'b']);
  await cluster.mustRun(['node', 'add']);
  await cluster.down();
});

test('turn on a secret, then rotate it', async () => {
  const cluster = await TestCluster.start();
  const secretFile = join(folder, 'secret');
  const [first, second] = [randomBytes(32).toString('hex'), randomBytes(32).toString('hex')];
  const steps = [
    [first, { security: 'none', accept: ['secret'] }],
    [first, { security: 'secret', accept: ['none'] }],
    [`${first}\n${second}`, { security: 'secret' }],
    [second, { security: 'secret' }],
  ] as const;
  await underLoad(cluster, async () => {
    for (const [secrets, peers] of steps) {
      writeFileSync(secretFile, secrets, { mode: 0o600 });
      await roll(cluster, { peers: { ...peers, secretFile } });
    }
  });
  await cluster.down();
});

test.run();
