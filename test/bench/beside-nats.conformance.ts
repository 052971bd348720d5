/** The workloads that compare with a real NATS server, at their smoke size. time limit: 600 s */
import { fileURLToPath } from 'node:url';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { mustRun } from '../support/command.js';
import { missingCommand, testWith } from '../support/requires.js';
import { tempDir } from '../support/temp-dir.js';

type Report = {
  readonly isValid: boolean;
  readonly workloads: readonly { key: string; runs: readonly { faults: readonly string[] }[] }[];
};

const BENCH = fileURLToPath(new URL('../../bench/main.js', import.meta.url));
const FETCH = fileURLToPath(new URL('../../../.ci/fetch-nats', import.meta.url));
const KEYS = ['W2n', 'W5n'];

testWith(missingCommand('go', 'it builds NATS'))('both brokers give a valid run', async () => {
  await mustRun(FETCH, [], { timeoutMs: 400_000 });
  const args = [BENCH, '--smoke', '--format', 'json', '--dir', tempDir('bench'), ...KEYS];
  const { stdout } = await mustRun(process.execPath, args, { timeoutMs: 180_000 });
  const { isValid, workloads } = JSON.parse(stdout) as Report;
  assert.ok(isValid);
  assert.equal(
    workloads.map(({ key, runs }) => [key, runs.map(({ faults }) => faults)]),
    KEYS.map((key) => [key, [[], []]]),
  );
});

test.run();
