/**
 * lograft, installed from a tarball and from a git URL, runs on three hosts with DNS names and
 * equal ports, as docs/deployment.md describes. One install compiles the addon,
 * time limit: 1500 s.
 */
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { TestCluster } from '../support/cluster.js';
import { runCommand } from '../support/command.js';
import { missingNetwork } from '../support/node-network.js';
import { Program } from '../support/program.js';
import { missingCommand, testWith } from '../support/requires.js';
import { tempDir } from '../support/temp-dir.js';
import { waitFor } from '../support/wait-for.js';
import { BROKERS, Deployment, NODE_IDS, WAIT } from './deployment.js';
import { hostName } from './named-hosts.js';
import { emptyProject, gitUrl, npm, projectFromTarball } from './user-project.js';

const BIN = 'node_modules/.bin/lograft';
const KCAT = ['kcat', '-b', BROKERS, '-t', 'orders'];
const testOnHosts = testWith(
  missingNetwork() ??
    missingCommand('kcat', 'package kcat') ??
    missingCommand('curl', 'package curl'),
  'tool',
);

testOnHosts('a tarball install runs on three hosts after npm ci without a compiler', async () => {
  await Deployment.run(join(await projectFromTarball(), BIN), async (cluster) => {
    await startHostByHost(cluster);
    await writeThroughFaults(cluster);
    await forwardHttp(cluster);
    await replaceHost(cluster);
    await loseTwoHosts(cluster);
  });
});

testOnHosts('an install from a git URL runs on three hosts', async () => {
  const project = emptyProject();
  // An unoptimized build takes a third of the time.
  await npm(project, ['install', await gitUrl({ hasAddon: false })], { CXXFLAGS: '-O0' });
  await Deployment.run(join(project, BIN), async (cluster) => {
    await startHostByHost(cluster);
    await writeThroughFaults(cluster);
  });
});

test('a global install from a git URL runs', async () => {
  const prefix = tempDir('global');
  const global = ['--global', `--prefix=${prefix}`];
  await npm(prefix, ['install', ...global, await gitUrl({ hasAddon: true })]);
  // Fails if a dependency is missing.
  await npm(prefix, ['ls', '--all', ...global]);
  const cluster = await TestCluster.start({
    nodes: 1,
    command: (args, options) => runCommand(join(prefix, 'bin/lograft'), args, options),
  });
  await cluster.mustRun(['topic', 'create', 'greetings', '-c', 'compression.type=lz4']);
  await cluster.mustRun(['produce', 'greetings'], { input: 'hello\n' });
  assert.equal(await cluster.consumed('greetings'), ['hello']);
  await cluster.down();
});

/** The higher id dials, so each node starts before its own name and those it dials resolve. */
async function startHostByHost(cluster: Deployment): Promise<void> {
  for (const id of NODE_IDS.toReversed()) {
    cluster.start(id);
    const probe = ['curl', '-fsS', '--noproxy', '*', 'http://127.0.0.1:9292/livez'];
    await waitFor(`node ${id} to listen`, () => cluster.exec(id, probe), WAIT);
    await cluster.hosts.assignAddress(id);
  }
  await cluster.waitUntilHealthy();
  await cluster.lograft(2, 'topic', 'create', 'orders', '-p', '3', '-r', '3');
}

async function writeThroughFaults(cluster: Deployment): Promise<void> {
  const settings = ['enable.idempotence=true', 'socket.timeout.ms=5000', 'request.timeout.ms=4000'];
  const command = [...KCAT, '-P', '-E', '-K:', ...settings.flatMap((text) => ['-X', text])];
  const onLine = (line: string) => cluster.log.push(`kcat: ${line}`);
  const kcat = new Program(cluster.hosts.on('clients', command), { onLine, onNote: onLine });
  let sent = 0;
  const writer = setInterval(() => kcat.send(`${sent++}:${'x'.repeat(100)}`), 10);
  try {
    await waitForWrites(cluster);
    await cluster.kill(1);
    await waitForWrites(cluster);
    const states = (await cluster.status()).nodes.map(({ state }) => state);
    assert.is(states[0], 'stopped');
    cluster.start(1);
    await cluster.waitUntilHealthy();
    // Node 2 dials node 1 and is dialled by node 3. It keeps running.
    await cluster.hosts.assignAddress(2);
    // Without node 1, a majority needs node 3 to reach node 2 at its new address.
    await cluster.kill(1);
    await waitForWrites(cluster);
    cluster.start(1);
    await cluster.waitUntilHealthy();
  } finally {
    clearInterval(writer);
    kcat.finish();
  }
  assert.equal(await kcat.end, [0, null]);
  const keys = await cluster.exec('clients', [...KCAT, '-C', '-e', '-q', '-f', '%k\n']);
  assert.equal(
    keys
      .trimEnd()
      .split('\n')
      .map(Number)
      .sort((a, b) => a - b),
    Array.from({ length: sent }, (_, i) => i),
  );
  console.log(`${sent} records written and read back`);
}

/** Waits until the high watermark of every partition advances. */
async function waitForWrites(cluster: Deployment): Promise<void> {
  const watermarks = async () => {
    const offsets = (await cluster.status()).topics[0]?.partitions.map((p) => p.highWatermark);
    return offsets?.every((offset) => offset >= 0) ? offsets : undefined;
  };
  const before = await waitFor('a leader for every partition', watermarks, WAIT);
  const hasAdvanced = async () =>
    (await watermarks())?.every((offset, i) => offset > (before[i] as number));
  await waitFor('writes to every partition', hasAdvanced, WAIT);
}

/** Two of the three nodes do not lead the partition. */
async function forwardHttp(cluster: Deployment): Promise<void> {
  const curl = async (...args: string[]) =>
    JSON.parse(
      await cluster.exec('clients', ['curl', '-fsS', '--noproxy', '*', '--retry', '5', ...args]),
    );
  for (const id of NODE_IDS) {
    const topic = `http://${hostName(id)}:9292/topics/orders`;
    const { partition, offset } = await curl('-d', `via ${id}`, `${topic}/records?key=ada`);
    const { records } = await curl(`${topic}/partitions/${partition}/records?offset=${offset}`);
    assert.is(records[0].value, `via ${id}`);
  }
}

/** A new machine takes over a name, with an empty disk and another address. */
async function replaceHost(cluster: Deployment): Promise<void> {
  await cluster.kill(1);
  cluster.eraseDisk(1);
  await cluster.hosts.assignAddress(1);
  cluster.start(1);
  const isUnadmitted = async () => (await cluster.status()).nodes[0]?.state === 'stranger';
  await waitFor('node 1 to report its new disk', isUnadmitted, WAIT);
  assert.match(await cluster.lograft('clients', 'node', 'replace', '1'), /holds 3 partitions/);
  await cluster.waitUntilHealthy();
  assert.match(await cluster.lograft(3, 'node', 'quorum', '1,2,3'), /voters: 1, 2, 3/);
  assert.is(await cluster.lograft('clients', 'log-level', '2', 'debug'), 'node 2: debug\n');
}

async function loseTwoHosts(cluster: Deployment): Promise<void> {
  for (const id of [2, 3]) {
    await cluster.hosts.disconnect(id);
    await cluster.kill(id);
  }
  const states = (await cluster.status()).nodes.map(({ state }) => state);
  assert.equal(states.slice(1), ['unreachable', 'unreachable']);
  await cluster.lograft(1, 'cluster', 'recover', '--lost', '2,3', '--accept-loss');
  assert.match(await cluster.lograft(1, 'consume', 'orders', '-e'), 'via 3');
}

test.run();
