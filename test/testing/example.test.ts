/**
 * The sample project in examples/kafkajs-tests, run unchanged against this checkout.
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

test('the tests of the sample project pass', async () => {
  const folder = tempDir('example');
  cpSync(join(CHECKOUT, 'examples/kafkajs-tests'), folder, { recursive: true });
  mkdirSync(join(folder, 'node_modules'));
  symlinkSync(CHECKOUT, join(folder, 'node_modules/lograft'));
  symlinkSync(join(CHECKOUT, 'node_modules/kafkajs'), join(folder, 'node_modules/kafkajs'));
  const options = { cwd: folder, timeoutMs: 200_000 };
  const { status, stdout, stderr } = await runCommand(process.execPath, ['--test'], options);
  assert.is(status, 0, `${stdout}${stderr}`);
  assert.match(stdout, /pass 3\b/);
});

test.run();
