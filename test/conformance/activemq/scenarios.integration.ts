/** ActiveMQ's newest JMS client runs every scenario on three lograft nodes. time limit: 480 s */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { REPOSITORY } from '../../tidy/source-tree.js';
import { ON_ACTIVEMQ } from './expected.js';
import { testScenarios } from './scenarios.js';

await testScenarios(['lograft'], ['6.3.3']);

test('the compatibility page names every scenario that differs', () => {
  const page = readFileSync(join(REPOSITORY, 'docs/compatibility.md'), 'utf8');
  for (const scenario of Object.keys(ON_ACTIVEMQ)) assert.match(page, `\`${scenario}\``);
});

test.run();
