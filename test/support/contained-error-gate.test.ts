/** A contained exception fails the run wherever it happens, unless a test injected it. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { runCommand } from './command.js';
import { REPORT_VARIABLE } from './contained-error-gate.js';
import { tempDir } from './temp-dir.js';
import { TestFile } from './test-file.js';

const from = (path: string): string => JSON.stringify(import.meta.resolve(path));

/** Contains one exception with the product's reporter. */
const CONTAIN = `
  import { errorReporter } from ${from('#src/observability/contained-errors.js')};
  const clock = { monotonicMs: () => 0 };
  errorReporter(clock, { error() {} }, { add() {} })('request', new Error(process.argv[2]));`;

const PRELUDE = `
  import { execFileSync } from 'node:child_process';
  import { once } from 'node:events';
  import { Worker } from 'node:worker_threads';
  import { gateEnvironment } from ${from('./contained-error-gate.js')};
  const file = new URL('./contain.mjs', import.meta.url);
  const here = (message) => ((process.argv[2] = message), import(file));
  const thread = (message, options) =>
    once(new Worker(file, { argv: [message], ...options }), 'exit');
  const child = (message, env) =>
    execFileSync(process.execPath, [file.pathname, message], { env });`;

function plant(source: string): string {
  const folder = tempDir('planted');
  writeFileSync(join(folder, 'contain.mjs'), CONTAIN);
  writeFileSync(join(folder, 'main.mjs'), `${PRELUDE}\n${source}`);
  return folder;
}

function runAsTestFile(source: string) {
  const folder = plant(`${source}; console.log('Total: 1 Passed: 1 Skipped: 0');`);
  return new TestFile(folder, 'main.mjs', folder).run();
}

function runAsCommand(source: string) {
  const folder = plant(`
    import { longCommand } from ${from('./long-command.js')};
    longCommand('planted', '');
    ${source}`);
  const env = { ...process.env, NODE_OPTIONS: undefined, [REPORT_VARIABLE]: undefined };
  return runCommand(process.execPath, [join(folder, 'main.mjs')], { env });
}

test('a test file fails for its own thread, workers and child processes', async () => {
  const result = await runAsTestFile(`
    await here('main');
    await thread('worker');
    await thread('worker with flags', { execArgv: [] });
    child('child');
    child('bare child', gateEnvironment())`);
  assert.equal(
    result.faults,
    ['main', 'worker', 'worker with flags', 'child', 'bare child'].map(
      (message) => `contained an exception (request): Error: ${message}`,
    ),
  );
  assert.is(result.failed, 1);
  assert.match(result.output, /at .*contain\.mjs/);
});

test('an injected exception is expected, and does not hide another one', async () => {
  const injected = `await here('injected by a test')`;
  assert.equal((await runAsTestFile(injected)).faults, []);
  assert.is((await runAsTestFile(`${injected}; await thread('real')`)).faults.length, 1);
});

test('a command outside the runner fails, even if it calls exit(0)', async () => {
  const failed = await runAsCommand(`await here('main'); child('child'); process.exit(0);`);
  assert.is(failed.status, 1);
  assert.match(failed.stderr, /FAILED contained .*Error: main.*FAILED contained .*Error: child/s);
  const passed = await runAsCommand(`await here('injected by a test');`);
  assert.equal([passed.status, passed.stderr], [0, '']);
});

test.run();
