/**
 * Runs the `console` blocks of the README against a new cluster, and compares what they print.
 * In the expected output, `…` matches anything.
 * time limit: 300 s
 */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { LOGRAFT, TestCluster } from '../support/cluster.js';
import { mustRun } from '../support/command.js';
import { tempDir } from '../support/temp-dir.js';
import { readText } from '../tidy/source-tree.js';

const README_BASE_PORT = 9092;

function tourSteps() {
  const blocks = [...readText('README.md').matchAll(/^```console\n(.*?)^```/gms)];
  return blocks
    .flatMap(([, block = '']) => block.split(/^\$ /m).slice(1))
    .map((step) => {
      const [command = '', ...output] = step.trim().split('\n');
      const literal = output.join('\n').replace(/[$()*+.?[\\\]^{|}]/g, '\\$&');
      return { command, expected: new RegExp(`^${literal.replaceAll('…', '.*')}$`, 's') };
    });
}

test('the tour prints what the README shows', async () => {
  const steps = tourSteps();
  assert.ok(steps.length > 5, 'the README has a tour');
  const cluster = await TestCluster.start();
  const cwd = tempDir('tour');
  const portShift = cluster.basePort - README_BASE_PORT;
  for (const { command, expected } of steps) {
    const script = command
      .replace('npx lograft', `'${process.execPath}' '${LOGRAFT}' --data '${cluster.dataDir}'`)
      .replace(/(?<=127\.0\.0\.1:)\d+/g, (port) => String(Number(port) + portShift));
    const { stdout } = await mustRun('bash', ['-o', 'pipefail', '-c', script], { cwd });
    assert.match(stdout.trim(), expected, `${command}\n${stdout}`);
  }
  await cluster.down();
});

test.run();
