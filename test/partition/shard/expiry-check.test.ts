/** Retention of segments whose compressed batches an earlier release stored with a wrong header. */
import { utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { segmentAgeOnDisk } from '#src/broker/shard/segment-age.js';
import { proposeLogStart } from '#src/log/retention.js';
import { crc32c } from '#src/native/crc32c.js';
import { silentLogger } from '#src/observability/logger.js';
import { ExpiryCheck } from '#src/partition/shard/expiry-check.js';
import type { Partition } from '#src/partition/partition.js';
import { CodecPool } from '#src/pool/codec-pool.js';
import {
  BATCH_HEADER_BYTES,
  encodeBatch,
  replaceBatchPayload,
  setMaxTimestamp,
} from '#src/records/batch.js';
import { tempDir } from '../../support/temp-dir.js';

const DAY_MS = 86_400_000;
const NOW_MS = 1_700_000_000_000;
const OLD_MS = NOW_MS - 8 * DAY_MS;
const segmentAge = segmentAgeOnDisk(new CodecPool());

/** Two records, of which the header accounts only for the first. */
function storedBatch(secondMs: number, cutBytes = 0): Buffer {
  const records = [OLD_MS, secondMs].map((timestamp) => ({ timestamp, value: 'x' }));
  const plain = encodeBatch({ records }, crc32c);
  setMaxTimestamp(plain, OLD_MS, crc32c);
  const payload = gzipSync(plain.subarray(BATCH_HEADER_BYTES, plain.length - cutBytes));
  return replaceBatchPayload(plain, 1, payload, crc32c);
}

/** The first log start proposed for three segments of four records; `batch` ends the second. */
function proposal(batch: Buffer, nowMs: number, retentionBytes = -1): Promise<number> {
  const directory = tempDir('expiry');
  const expired = storedBatch(OLD_MS);
  const segments = [expired, batch, expired].map((last, i) => {
    const path = join(directory, `${i}.log`);
    const bytes = Buffer.concat([expired, last]);
    writeFileSync(path, bytes);
    utimesSync(path, NOW_MS / 1_000, NOW_MS / 1_000);
    return { path, sizeBytes: bytes.length, nextOffset: 4 * (i + 1), maxTimestamp: OLD_MS };
  });
  const config = { retentionMs: 7 * DAY_MS, retentionBytes };
  const log = {
    config,
    logStartOffset: 0,
    segmentsBelow: () => segments,
    applyRetention: (atMs: number, end: number) => proposeLogStart(segments, config, atMs, end),
  };
  const clock = { wallMs: () => nowMs, monotonicMs: () => 0 };
  return new Promise((resolve) => {
    const replica = { isServing: true, highWatermark: 12, proposeLogStart: resolve };
    const partition = { log, replica, failure: null } as unknown as Partition;
    new ExpiryCheck({ clock, logger: silentLogger, segmentAge }).propose(partition, 12);
  });
}

test('a segment stays until its newest record has expired', async () => {
  const batch = storedBatch(NOW_MS - DAY_MS);
  assert.is(await proposal(batch, NOW_MS), 4);
  assert.is(await proposal(batch, NOW_MS + 6 * DAY_MS), 4);
  assert.is(await proposal(batch, NOW_MS + 6 * DAY_MS + 1), 12);
});

test('a segment with invalid records expires by the time of its last write', async () => {
  assert.is(await proposal(storedBatch(OLD_MS, 3), NOW_MS + 7 * DAY_MS), 4);
  assert.is(await proposal(storedBatch(OLD_MS, 3), NOW_MS + 7 * DAY_MS + 1), 12);
});

test('retention.bytes deletes fresh records as well', async () => {
  assert.is(await proposal(storedBatch(NOW_MS), NOW_MS, 0), 12);
});

test.run();
