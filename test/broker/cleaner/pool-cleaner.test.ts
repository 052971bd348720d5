/** The cleaner on a real worker and real files. */
import { mkdtempSync, rmSync, truncateSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Worker } from 'node:worker_threads';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { LograftError } from '#src/base/errors.js';
import { PoolCleaner } from '#src/broker/cleaner/pool-cleaner.js';
import type { CleanJob, CleanResult } from '#src/log/compaction/clean-job.js';
import { NodeDisk } from '#src/log/disk/node-disk.js';
import { CorruptLogError } from '#src/log/disk/storage-error.js';
import { batchOf, CleanerLog } from '../../log/compaction/cleaner-log.js';

const folder = mkdtempSync(join(tmpdir(), 'lograft-cleaner-'));
const disk = new NodeDisk();

test.after(async () => {
  await disk.shutDown();
  rmSync(folder, { recursive: true });
});

test('a cancellation, a result and a corruption cross the thread boundary', async () => {
  const cleaner = new PoolCleaner();
  const log = new CleanerLog(disk, folder);
  log.append(batchOf({ records: [...'aba'].map((key) => ({ key, value: 'v' })) }, 4));
  const slow = log.job({ bytesPerSecondMax: 1 });
  const cancelled = await new Promise((done) => cleaner.clean(slow, done)());
  assert.is((cancelled as LograftError).code, 'CLOSED');

  const job = log.job();
  log.adopt(job, (await new Promise<unknown>((done) => cleaner.clean(job, done))) as CleanResult);
  assert.equal(log.offsets(), [1, 2]);

  truncateSync(log.sources[0]?.path ?? '', 70);
  assert.instance(await new Promise((done) => cleaner.clean(log.job(), done)), CorruptLogError);
});

test('a worker that dies fails its job, and the next job gets a new one', async () => {
  const cleaner = new PoolCleaner();
  const log = new CleanerLog(disk, mkdtempSync(join(folder, 'log-')));
  log.append(batchOf({ records: [...'aa'].map((key) => ({ key, value: 'v' })) }, 0));
  const run = (job: CleanJob) => new Promise<unknown>((done) => cleaner.clean(job, done));
  const started = new Promise<Worker>((resolve) => process.once('worker', resolve));
  await run(log.job());
  const killed = run(log.job({ bytesPerSecondMax: 1 }));
  await new Promise(setImmediate);
  await (await started).terminate();
  assert.match(((await killed) as Error).message, 'the compaction worker failed');

  const job = log.job();
  log.adopt(job, (await run(job)) as CleanResult);
  assert.equal(log.offsets(), [1]);
});

test.run();
