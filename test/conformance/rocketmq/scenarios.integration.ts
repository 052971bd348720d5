/** RocketMQ's newest Java client runs every scenario on three lograft nodes. time limit: 480 s */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { REPOSITORY } from '../../tidy/source-tree.js';
import { EXPECTED, ON_ROCKETMQ } from './expected.js';
import { scenarios, startLograft, testScenarios } from './scenarios.js';

testScenarios('5.5.0', [{ broker: 'lograft', nameServers: await startLograft(), scenarios }]);

test('the compatibility page names every scenario that differs', () => {
  const page = readFileSync(join(REPOSITORY, 'docs/compatibility.md'), 'utf8');
  for (const [scenario, lines] of Object.entries(ON_ROCKETMQ)) {
    assert.not.equal(lines, EXPECTED[scenario], scenario);
    assert.ok(page.includes(`\`${scenario}\``), scenario);
  }
});

test.run();
