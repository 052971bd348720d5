/** RocketMQ's newest Java client runs the scenarios on three lograft nodes. time limit: 480 s */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { REPOSITORY } from '../../tidy/source-tree.js';
import { EXPECTED, ON_ROCKETMQ } from './expected.js';
import { startLograft, testScenarios } from './scenarios.js';

/** These depend on short, fixed timeouts in the client, so they need the machine to themselves. */
const CONFORMANCE_ONLY = /^(mqadmin|orderly|queue-locks|retry-ladder)/;

const scenarios = Object.keys(EXPECTED).filter((name) => !CONFORMANCE_ONLY.test(name));
const nameServers = await startLograft();
testScenarios('5.5.0', [{ broker: 'lograft', nameServers, scenarios }]);

test('the compatibility page names every scenario that differs', () => {
  const page = readFileSync(join(REPOSITORY, 'docs/compatibility.md'), 'utf8');
  for (const [scenario, lines] of Object.entries(ON_ROCKETMQ)) {
    assert.not.equal(lines, EXPECTED[scenario], scenario);
    assert.ok(page.includes(`\`${scenario}\``), scenario);
  }
});

test.run();
