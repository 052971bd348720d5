/** Batches that wait for the compression workers: order, failures and bounds. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { CODEC_QUEUE_BYTES_MAX, CODEC_QUEUE_MS_MAX } from '#src/base/limits.js';
import { CodecQueue } from '#src/partition/codec-queue.js';
import type { BatchCodecs, CodecResult } from '#src/records/batch-codecs.js';
import { readBatchHeader } from '#src/records/batch.js';
import { makeBatch, spoilt } from '../frontend/kafka/handlers/kit.js';
import { HandClock } from '../log/support.js';

const GZIP = 1;
const VALID = { scan: { minTimestamp: 1, maxTimestamp: 2, keylessCount: 0 } };

function setUp() {
  const tasks: { resolve(result: CodecResult): void; reject(error: Error): void }[] = [];
  const codecs: BatchCodecs = {
    scanInline: () => null,
    run: () => new Promise((resolve, reject) => tasks.push({ resolve, reject })),
  };
  const context = { codecs, clock: new HandClock(), queuedBytes: 0 };
  const queue = new CodecQueue(context);
  /** Sequences and errors, as they leave the queue. */
  const released: (number | string)[] = [];
  const add = (sequence: number, codec = GZIP): void => {
    const batch = spoilt(makeBatch({ producerId: 1, sequence }), (b) => b.writeInt16BE(codec, 21));
    queue.add(batch, null, (it) => {
      released.push('error' in it ? it.error : readBatchHeader(it.batch, 0).baseSequence);
    });
    // The socket layer reuses its buffer.
    batch.fill(0xff);
  };
  return { tasks, context, released, add };
}

test('batches leave in order, whichever worker finishes or fails first', async () => {
  const { tasks, context, released, add } = setUp();
  [GZIP, 0, GZIP, GZIP, 0].forEach((codec, sequence) => void add(sequence, codec));
  tasks[2]?.reject(new Error('the worker exited'));
  tasks[1]?.resolve({ scan: { error: 'INVALID_RECORD', message: 'truncated' } });
  await nextTurn();
  assert.equal(released, []);
  tasks[0]?.resolve(VALID);
  await nextTurn();
  assert.equal(released, [0, 1, 'INVALID_RECORD', 'NOT_ENOUGH_REPLICAS', 4]);
  assert.is(context.queuedBytes, 0);
});

test('when the shard is at its limit, a partition still takes one batch', async () => {
  const { tasks, context, released, add } = setUp();
  context.queuedBytes = CODEC_QUEUE_BYTES_MAX;
  add(0);
  add(1);
  tasks[0]?.resolve(VALID);
  await nextTurn();
  assert.equal(released, ['NOT_ENOUGH_REPLICAS', 0]);
});

test('a batch that waited too long is refused without being decompressed', async () => {
  const { tasks, context, released, add } = setUp();
  for (let sequence = 0; sequence < 5; sequence++) add(sequence);
  context.clock.nowMs += CODEC_QUEUE_MS_MAX + 1;
  for (const task of tasks) task.resolve(VALID);
  await nextTurn();
  assert.equal(released, [0, 1, 2, 3, 'NOT_ENOUGH_REPLICAS']);
  assert.is(tasks.length, 4);
});

test.run();
