/** The cleaner's timing, bounds and faults. cleaning-model.test.ts checks which records remain. */
import { gzipSync } from 'node:zlib';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { LograftError } from '#src/base/errors.js';
import { threadCleaner } from '#src/broker/cleaner/thread-cleaner.js';
import type { CleanJob, CleanResult } from '#src/log/compaction/clean-job.js';
import { duePoint } from '#src/log/compaction/cleaning-due.js';
import { KeyMap } from '#src/log/compaction/key-map.js';
import { crc32c } from '#src/native/crc32c.js';
import { BATCH_HEADER_BYTES, replaceBatchPayload } from '#src/records/batch.js';
import { MemoryDisk } from '#src/testing/memory-disk.js';
import { batchOf, CleanerLog, entriesOf } from './cleaner-log.js';

/** One record for each letter. */
function keyed(keys: string, value: string | null = 'v', codec = 0): Buffer {
  return batchOf({ records: [...keys].map((key) => ({ key, value })) }, codec);
}

/** Runs a job on a virtual clock, and checks that it ends once and closes its files. */
function run(disk: MemoryDisk, job: CleanJob, cancelAtStep = -1) {
  const queue: (() => void)[] = [];
  const outcomes: Partial<CleanResult & LograftError>[] = [];
  let nowMs = 0;
  const soon = (step: () => void) => void queue.push(step);
  const wake = (ms: number, step: () => void) => {
    nowMs += ms;
    soon(step);
    return () => undefined;
  };
  const clock = { monotonicMs: () => nowMs, wallMs: () => nowMs, after: wake, wake, soon };
  const cancel = threadCleaner(disk, clock).clean(job, (outcome) => outcomes.push(outcome));
  for (const [i, step] of queue.entries()) {
    if (i === cancelAtStep) cancel();
    step();
  }
  assert.equal([outcomes.length, disk.openFiles], [1, 0]);
  return { code: outcomes[0]?.code, nowMs };
}

function threeSegments(value = 'v') {
  const disk = new MemoryDisk();
  const log = new CleanerLog(disk);
  for (const key of 'abc') log.append(keyed(key, value));
  return { disk, log };
}

test('a tombstone stays for delete.retention.ms once cleaned, and above the horizon', () => {
  const log = new CleanerLog();
  log.append(keyed('ab'), keyed('a', null, 1));
  const after = (nowMs: number, horizonOffset = 3) => {
    log.clean(log.job({ nowMs, horizonOffset }));
    return log.offsets().join();
  };
  assert.equal([after(500), after(599), after(600, 2), after(600)], ['1,2', '1,2', '1,2', '1']);
  assert.is(log.batches()[1]?.length, BATCH_HEADER_BYTES);
  assert.equal(log.state, { cleanedOffset: 3, tombstones: [] });
});

test('frequent jobs keep the state small, and remove tombstones on time', () => {
  const log = new CleanerLog();
  for (let nowMs = 0; nowMs < 250; nowMs++) {
    log.append(batchOf({ records: [{ key: String(nowMs), value: null }] }));
    assert.ok(log.clean(log.job({ nowMs })).state.tombstones.length <= 32);
    const { length } = log.batches();
    assert.ok(length >= Math.min(nowMs + 1, 100) && length <= 110, `${length} at ${nowMs}`);
  }
});

test('segments are merged, and untouched or undecodable batches keep their bytes', () => {
  const stored = (batch: Buffer, end?: number) =>
    replaceBatchPayload(
      batch,
      1,
      gzipSync(batch.subarray(BATCH_HEADER_BYTES, end), { level: 0 }),
      crc32c,
    );
  const garbage = replaceBatchPayload(keyed('a'), 3, Buffer.from('no lz4 frame'), crc32c);
  const batches = [stored(keyed('ab')), stored(keyed('ab'), -3), garbage, keyed('c', null)];
  const log = new CleanerLog();
  for (const batch of batches) log.append(batch);
  assert.equal([log.clean().segments.length, log.clean().stats.recordsRemoved], [1, 0]);
  assert.equal(log.batches(), batches);
});

test('records that span blocks are cleaned in a batch too large to cache', () => {
  const value = 'x'.repeat(3 << 20);
  for (const codec of [1, 2, 3, 4]) {
    const log = new CleanerLog();
    log.append(keyed('aba', value, codec));
    assert.is(log.clean().stats.recordsRemoved, 1);
    const entries = log.batches().flatMap(entriesOf);
    assert.is(entries.map((it) => it.value === value && it.key).join(), 'b,a');
  }
});

test('the key map is sized to its input, bounded, and freed on release', () => {
  assert.ok(new KeyMap(2 ** 40, 2 ** 40 + 1_000, 128e6).sizeBytes < 25_000);
  const keys = new KeyMap(0, 2 ** 40, 128e6);
  assert.ok(keys.sizeBytes <= 128e6);
  const held = process.memoryUsage().arrayBuffers;
  keys.release();
  assert.ok(held - process.memoryUsage().arrayBuffers > 127e6);
});

test('a flipped bit anywhere in the input fails the job', () => {
  const { disk, log } = threeSegments();
  const { path = '', sizeBytes = 0 } = log.sources[1] ?? {};
  for (let position = 0; position < sizeBytes; position++) {
    disk.flipBit(path, position);
    assert.is(run(disk, log.job()).code, 'CORRUPT', `byte ${position}`);
    disk.flipBit(path, position);
  }
});

test('a cancellation at any step or a full disk ends the job and leaves the input', () => {
  const { disk, log } = threeSegments();
  for (let step = 0; step < 7; step++) assert.is(run(disk, log.job(), step).code, 'CLOSED');
  const job = log.job();
  disk.capacityBytes = disk.usedBytes + 100;
  assert.is(run(disk, job).code, 'STORAGE_FULL');
  assert.equal(log.offsets(), [0, 1, 2]);
});

test('two reads and one write of 300 kB take nine seconds at 100 kB/s', () => {
  const { disk, log } = threeSegments('v'.repeat(100_000));
  assert.is(Math.round(run(disk, log.job({ bytesPerSecondMax: 100_000 })).nowMs / 100), 90);
  assert.is(run(disk, log.job()).nowMs, 0);
});

test('a log is due by its dirty ratio or maximum lag, up to the minimum lag and the limit', () => {
  const dirty = [10, 20, 30].map((end) => ({
    endOffset: end,
    sizeBytes: 100,
    firstTimestamp: end - 9,
    maxTimestamp: end,
  }));
  const due = (cleanBytes: number, lags = {}, limitOffset = 30) => {
    const config = { deleteRetentionMs: 0, minLagMs: 0, maxLagMs: 99, minDirtyRatio: 0.5, ...lags };
    return duePoint({ config, nowMs: 25, cleanBytes, dirty, limitOffset });
  };
  assert.equal([due(299), due(300), due(0, {}, 29), due(0, {}, 9)], [30, null, 20, null]);
  assert.equal(
    [5, 6, 16].map((minLagMs) => due(0, { minLagMs })),
    [20, 10, null],
  );
  assert.equal(
    [23, 24].map((maxLagMs) => due(1e9, { maxLagMs })),
    [30, null],
  );
});

test.run();
