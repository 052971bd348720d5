/** A real node survives a stray timer and a rejection on each thread, and `doctor` names it. */
import { writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { TestCluster } from '../support/cluster.js';
import { waitFor } from '../support/wait-for.js';

const hook = join(tmpdir(), `stray-errors-${process.pid}.cjs`);
const trigger = `${hook}.trigger`;

// Loaded by every thread of every process that the test starts.
const HOOK = `
  const { isMainThread, workerData } = require('node:worker_threads');
  const isBroker = isMainThread ? process.argv.includes('broker') : workerData?.shards;
  const timer = isBroker && setInterval(() => {
    if (!require('node:fs').existsSync(${JSON.stringify(trigger)})) return;
    clearInterval(timer);
    Promise.reject(new Error('injected by a test'));
    throw new Error('injected by a test');
  }, 50).unref();`;

test('stray errors end no thread, and doctor reports them', async () => {
  writeFileSync(hook, HOOK);
  process.env['NODE_OPTIONS'] = `${process.env['NODE_OPTIONS'] ?? ''} --require ${hook}`;
  const cluster = await TestCluster.start({ nodes: 1 });
  try {
    const pid = cluster.pid(1);
    writeFileSync(trigger, '');
    const count = async () =>
      Number(/: task (\d+)/.exec((await cluster.run(['doctor'])).stdout)?.[1]);
    await waitFor('two errors on each thread', async () => (await count()) >= 4, {
      timeoutMs: 60_000,
    });
    await cluster.createTopic('after', 1);
    assert.is(cluster.pid(1), pid);
  } finally {
    await cluster.kill();
  }
});

test.run();
