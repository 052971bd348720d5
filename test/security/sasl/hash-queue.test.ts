/** A flood of password checks does not keep other clients out. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { HashQueue, JOBS_MAX } from '#src/security/sasl/hash-queue.js';

/** Queues one job amid a flood. Returns the number of jobs that ran before it. */
async function positionAmid(flooder: (i: number) => [string, string]): Promise<number | null> {
  const queue = new HashQueue();
  let started = 0;
  let count = 0;
  const job = async () => started++;
  const flood = (length: number) =>
    Array.from({ length }, () => queue.run(...flooder(count++), job));
  const [before, own, after] = [flood(2 * JOBS_MAX), queue.run('host', 'user', job), flood(100)];
  await Promise.all([...before, own, ...after]);
  assert.is(started, JOBS_MAX + 1, 'the queue is bounded');
  assert.is(await queue.run('host', 'user', job), JOBS_MAX + 1, 'the queue restarts');
  return own;
}

test('a flood from other hosts costs one turn per host', async () => {
  assert.is(await positionAmid((i) => [`host-${i % 8}`, `user-${i}`]), 9);
});

test('a flood for another user of the same host costs one turn', async () => {
  assert.is(await positionAmid(() => ['host', 'other']), 2);
});

test('a job that looks like the flood displaces an older one', async () => {
  assert.is(await positionAmid(() => ['host', 'user']), JOBS_MAX - 100);
  assert.is(await positionAmid((i) => ['host', `user-${i}`]), JOBS_MAX - 100);
});

test.run();
