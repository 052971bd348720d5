/** V8 only prints a warning for a flag that it does not know, so check that this one exists. */
import { spawnSync } from 'node:child_process';
import { test } from 'uvu';
import * as assert from 'uvu/assert';

const MODULE = import.meta.resolve('#src/broker/runtime/heap-growth.js');

test('this version of V8 accepts the limit on heap growth', () => {
  const script = `import('${MODULE}').then((it) => it.maybeLimitHeapGrowth(10_000))`;
  const { status, stderr } = spawnSync(process.execPath, ['-e', script], { encoding: 'utf8' });
  assert.equal({ status, stderr }, { status: 0, stderr: '' });
});

test.run();
