/**
 * The sample projects in examples/, run unchanged against this checkout.
 * Slow on a busy machine, time limit: 240 s.
 */
import { cpSync, mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { runCommand } from '../support/command.js';
import { tempDir } from '../support/temp-dir.js';

const CHECKOUT = fileURLToPath(new URL('../../../', import.meta.url));

async function runTests(project: string): Promise<string> {
  const folder = tempDir('example');
  cpSync(join(CHECKOUT, 'examples', project), folder, { recursive: true });
  mkdirSync(join(folder, 'node_modules'));
  symlinkSync(CHECKOUT, join(folder, 'node_modules/lograft'));
  symlinkSync(join(CHECKOUT, 'node_modules/kafkajs'), join(folder, 'node_modules/kafkajs'));
  const options = { cwd: folder, timeoutMs: 200_000 };
  const { status, stdout, stderr } = await runCommand(process.execPath, ['--test'], options);
  assert.is(status, 0, `${stdout}${stderr}`);
  return stdout;
}

test('the tests of the kafkajs project pass', async () => {
  assert.match(await runTests('kafkajs-tests'), /pass 3\b/);
});

test('the tests of the job queue pass', async () => {
  assert.match(await runTests('job-queue'), /pass 2\b/);
});

test.run();
