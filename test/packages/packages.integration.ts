/**
 * The packages in a folder that has nothing else: a cluster starts from them, takes a record and
 * ends, with the addon of the platform's package, on every Node that is supported. Where no package
 * fits, the error says what is missing and how to build it. On a busy machine this takes a while,
 * time limit: 240 s.
 */
import { copyFileSync, existsSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { findNode } from '../support/clients.js';
import { TestCluster } from '../support/cluster.js';
import { compileC, missingCompiler } from '../support/compile-c.js';
import { testWith } from '../support/requires.js';
import { tempDir } from '../support/temp-dir.js';
import { CHECKOUT, InstalledCopy, PLATFORM } from './installed-copy.js';

const isSupported = /^linux-(x64|arm64)-gnu$/.test(PLATFORM);
const unsupported = isSupported ? null : `there is no package for ${PLATFORM}`;
const NODES = [22, 24];

/** From the first Kafka port to the first one for HTTP. */
const HTTP_PORT_SHIFT = 201;

let copy: InstalledCopy;

if (isSupported) {
  test.before(async () => {
    copy = await InstalledCopy.make();
  });
}

/** Every copy of the addon that a process has in memory. */
function addonsOf(pid: number): string[] {
  const maps = readFileSync(`/proc/${pid}/maps`, 'utf8');
  return [...new Set(maps.match(/\/\S*\/lograft\.[^/\s]*\.node$/gm))];
}

async function writeAndRead(nodes: number, node?: string): Promise<void> {
  const startMs = performance.now();
  const cluster = await TestCluster.start({
    nodes,
    command: (args, options) => copy.lograft(args, options, node),
  });
  await cluster.mustRun(['produce', 'greetings'], { input: 'hello\n' });
  const elapsedMs = performance.now() - startMs;
  console.log(`first acknowledgement ${Math.round(elapsedMs)} ms after the command`);
  assert.equal(await cluster.consumed('greetings'), ['hello']);
  const addon = join(copy.folder, `node_modules/@lograft/native-${PLATFORM}`);
  for (const id of cluster.nodeIds) {
    assert.equal(addonsOf(cluster.pid(id)), [join(addon, `lograft.${PLATFORM}.node`)]);
  }
  await cluster.down();
}

testWith(unsupported, 'tool')('a cluster starts from the packages and takes a record', () =>
  writeAndRead(3),
);

for (const major of NODES) {
  const node = findNode(major);
  const missing = node === null ? `there is no Node ${major} here (.ci/fetch-node ${major})` : null;
  testWith(unsupported ?? missing, unsupported === null ? 'client' : 'tool')(
    `the same addon serves Node ${major}`,
    () => writeAndRead(1, node as string),
  );
}

testWith(unsupported, 'tool')('a node outlives its program, which npm replaces', async () => {
  const cluster = await TestCluster.start({
    nodes: 1,
    command: (args, options) => copy.lograft(args, options),
  });
  const bundle = join(copy.folder, 'node_modules/lograft/dist/bundle');
  // A node can be ready before its preloading ends. This request waits for it, but loads no routes.
  const socket = connect(cluster.basePort + HTTP_PORT_SHIFT, '127.0.0.1');
  socket.write('not HTTP\r\n\r\n');
  assert.match(await text(socket), 'HTTP/1.1 400');
  renameSync(bundle, `${bundle}-before`);
  const answer = await fetch(`http://127.0.0.1:${cluster.basePort + HTTP_PORT_SHIFT}/openapi.json`);
  assert.is(answer.status, 503);
  assert.match(await answer.text(), /this node must be restarted/);
  renameSync(`${bundle}-before`, bundle);
  await cluster.mustRun(['produce', 'greetings'], { input: 'hello\n' });
  await cluster.mustRun(['restart', '1']);
  assert.equal(await cluster.consumed('greetings'), ['hello']);
  await cluster.down();
});

testWith(unsupported, 'tool')(
  'lograft/testing and lograft/client work in ESM and CJS',
  async () => {
    const program = `
    import { createClient } from 'lograft/client';
    import { startCluster, type TestCluster } from 'lograft/testing';
    startCluster({ nodes: 1 }).then(async (cluster: TestCluster) => {
      const client = createClient({ urls: cluster.urls });
      await client.createQueue('jobs');
      await client.send('jobs', { count: cluster.brokers.length });
      console.log(await new Promise<number>((resolve) => {
        client.work<{ count: number }>('jobs', ({ value }) => resolve(value.count));
      }));
      await client.close();
      await cluster.close();
    });`;
    const sources = ['cluster.mts', 'cluster.cts'];
    for (const name of sources) writeFileSync(join(copy.folder, name), program);
    const compiler = join(CHECKOUT, 'node_modules/typescript/bin/tsc');
    const options = ['--strict', '--module', 'nodenext', '--target', 'es2023', '--types', ''];
    await copy.mustRunNode([compiler, ...options, '--lib', 'es2023,dom', ...sources]);
    assert.is(await copy.mustRunNode(['cluster.mjs']), '1\n');
    assert.is(await copy.mustRunNode(['cluster.cjs']), '1\n');
  },
);

testWith(unsupported, 'tool')('lograft/client is one file that needs only Node', async () => {
  for (const extension of ['mjs', 'cjs']) {
    const alone = join(tempDir('client'), `client.${extension}`);
    copyFileSync(join(copy.folder, `node_modules/lograft/dist/bundle/client.${extension}`), alone);
    assert.type((await import(alone)).createClient, 'function');
  }
});

testWith(unsupported, 'tool')('npm ci finds no binding.gyp to rebuild the addon from', () => {
  assert.not.ok(existsSync(join(copy.folder, 'node_modules/lograft/binding.gyp')));
});

testWith(unsupported ?? missingCompiler(), unsupported === null ? 'client' : 'tool')(
  'under musl the addon for glibc is left alone',
  async () => {
    const env = { LD_PRELOAD: compileC('packages/ld-musl-stand-in.c', 'library') };
    const { status, stderr } = await copy.lograft(['log', 'verify', '.'], { env });
    assert.is(status, 1);
    assert.is(stderr, missingText(PLATFORM.replace('gnu', 'musl')));
  },
);

testWith(unsupported, 'tool')(
  'a missing package is named with the command that builds',
  async () => {
    rmSync(join(copy.folder, 'node_modules/@lograft'), { recursive: true });
    const { status, stderr } = await copy.lograft(['log', 'verify', '.']);
    assert.is(status, 1);
    assert.is(stderr, missingText(PLATFORM));
  },
);

function missingText(platform: string): string {
  const script = join(copy.folder, 'node_modules/lograft/native/build.mjs');
  assert.not.ok(script.startsWith(CHECKOUT));
  return (
    `lograft: no native addon for ${platform}: @lograft/native-${platform} is not installed\n` +
    `  node ${script}\n`
  );
}

test.run();
