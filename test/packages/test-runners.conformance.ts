/**
 * `lograft/testing` in a project that installed the tarball: under each test runner with its
 * default configuration, and the documented examples under strict TypeScript. Installs the runners,
 * time limit: 600 s.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { mustRun } from '../support/command.js';
import { CHECKOUT } from './installed-copy.js';
import { npm, projectFromTarball } from './user-project.js';

/** TypeScript 5 is the last with node10 resolution. */
const TOOLS = [
  'jest@30.5.2',
  'vitest@3.2.7',
  'typescript@5.9.3',
  '@types/node@20.19.43',
  'kafkajs@2.2.4',
  'amqplib@2.4.4',
];
const IMPORTS = `
  import assert from 'node:assert';
  import { Kafka } from 'kafkajs';
  import { startCluster } from 'lograft/testing';`;
const REQUIRES = IMPORTS.replaceAll(/import (.*) from (.*);/g, 'const $1 = require($2);');
/** Recompression makes the brokers use their worker pool. */
const FAILOVER = `async () => {
  const cluster = await startCluster({ nodes: 3, settings: { 'num.partitions': 1 } });
  const kafka = new Kafka({ brokers: cluster.brokers, logLevel: 0, retry: { retries: 20 } });
  const [admin, producer] = [kafka.admin(), kafka.producer()];
  await Promise.all([admin.connect(), producer.connect()]);
  const configEntries = [{ name: 'compression.type', value: 'gzip' }];
  await admin.createTopics({ topics: [{ topic: 'orders', configEntries }] });
  const send = () => producer.send({ topic: 'orders', messages: [{ value: 'hello' }] });
  await send();
  cluster.kill(cluster.leaderOf('orders', 0));
  await cluster.settle();
  assert.strictEqual((await send())[0].baseOffset, '1');
  await Promise.all([admin.disconnect(), producer.disconnect()]);
  await cluster.close();
}`;

let project: string;

test.before(async () => {
  project = await projectFromTarball();
  await npm(project, ['install', '--ignore-scripts', ...TOOLS]);
});

/** Writes the files and passes their names to the command, which must succeed. */
async function run(args: readonly string[], files: Record<string, string>): Promise<string> {
  for (const [name, text] of Object.entries(files)) writeFileSync(join(project, name), text);
  const options = { cwd: project, env: { ...process.env, NO_COLOR: '1' }, timeoutMs: 180_000 };
  const result = await mustRun(process.execPath, [...args, ...Object.keys(files)], options);
  return result.stdout + result.stderr;
}

test('jest, with several files in one process and with fake timers', async () => {
  const output = await run(['node_modules/.bin/jest', '--runInBand'], {
    'failover.test.js': `${REQUIRES} test('failover', ${FAILOVER}, 90_000);`,
    'timers.test.js': `${REQUIRES}
      jest.useFakeTimers();
      test('fake timers', async () => {
        await expect(startCluster({ node: 1 })).rejects.toThrow("no option 'node'");
        const cluster = await startCluster();
        expect(cluster.nodeIds).toStrictEqual([1, 2, 3]);
        await cluster.close();
      }, 90_000);`,
  });
  assert.match(output, /Tests: +2 passed/);
  assert.not.match(output, /Warning|did not exit/);
});

test('vitest', async () => {
  const text = `${IMPORTS} import { test } from 'vitest'; test('failover', ${FAILOVER}, 90_000);`;
  const output = await run(['node_modules/.bin/vitest', 'run'], { 'vitest.test.ts': text });
  assert.match(output, /Tests +1 passed/);
});

test('node:test, by require and by import', async () => {
  const output = await run(['--test'], {
    'node.test.cjs': `${REQUIRES} require('node:test')('failover', ${FAILOVER});`,
    'node.test.mjs': `${IMPORTS} import { test } from 'node:test'; test('failover', ${FAILOVER});`,
  });
  assert.match(output, /pass 2\b/);
});

/** A page's examples as one program, in a function because CommonJS has no top-level await. */
function examplesOf(page: string): string {
  const blocks = readFileSync(join(CHECKOUT, page), 'utf8').matchAll(/^```[jt]s\n(.*?)^```/gms);
  const code = [...blocks].map((block) => block[1]).join('');
  assert.match(code, 'startCluster(');
  const imports = /^import .*\n/gm;
  return `${code.match(imports)?.join('')}async function example() {${code.replace(imports, '')}}`;
}

for (const [resolution, module, extension] of [
  ['node16', 'node16', 'mts'],
  ['node16', 'node16', 'cts'],
  ['bundler', 'esnext', 'ts'],
  ['node10', 'commonjs', 'ts'],
] as const) {
  test(`the examples pass strict TypeScript: ${resolution}, .${extension}`, async () => {
    const tsc = ['node_modules/.bin/tsc', '--strict', '--noEmit', '--skipLibCheck'];
    tsc.push('--target', 'es2022', '--lib', 'es2022', '--types', 'node');
    const output = await run([...tsc, '--module', module, '--moduleResolution', resolution], {
      [`readme.${extension}`]: examplesOf('README.md'),
      [`testing.${extension}`]: examplesOf('docs/testing.md'),
    });
    assert.is(output, '');
  });
}

test.run();
