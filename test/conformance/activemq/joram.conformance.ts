/** The Joram JMS tests, which ActiveMQ also passes, on three nodes. time limit: 900 s */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { TestCluster } from '../../support/cluster.js';
import { mustRun } from '../../support/command.js';
import { tempDir } from '../../support/temp-dir.js';
import { javaTest } from '../jvm.js';
import { jmsArguments, urlsOf } from './clients.js';

javaTest('all 196 Joram tests pass', async () => {
  const directory = tempDir('joram');
  writeFileSync(join(directory, 'provider.properties'), 'jms.provider.admin.class=Joram\n');
  // Tests that expect no message wait for this long.
  writeFileSync(join(directory, 'test.properties'), 'timeout=5000\n');
  const jvm = await jmsArguments('joram', ['Joram.java'], directory);
  const cluster = await TestCluster.start();
  try {
    const args = [...jvm, 'Joram', ...urlsOf(cluster)];
    const { stdout, stderr } = await mustRun('java', args, { timeoutMs: 800_000 });
    process.stderr.write(stderr);
    const lines = stdout.split('\n').filter((line) => line.startsWith('joram '));
    assert.equal(lines, ['joram passed 196 of 196']);
  } finally {
    await cluster.down();
  }
});

test.run();
