/** The streaming validator agrees with the native one, wherever its input is split. */
import fc from 'fast-check';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import {
  BATCH_KEYLESS_COUNT,
  batchFields,
  BatchFault,
  BatchRules,
  validateBatch,
} from '#src/native/batch.js';
import { crc32c } from '#src/native/crc32c.js';
import {
  BATCH_HEADER_BYTES,
  encodeBatch,
  readBatchHeader,
  replaceBatchPayload,
} from '#src/records/batch.js';
import { RecordScanner } from '#src/records/record-scanner.js';
import { iterateRecords } from '#src/records/records.js';
import { damaged, edits } from '../fuzz/mutate.js';

const bytes = fc.option(fc.uint8Array({ maxLength: 80, size: 'max' }));
const record = fc.record({
  key: bytes,
  value: bytes,
  headers: fc.array(fc.record({ key: fc.string(), value: bytes }), { maxLength: 3 }),
  timestamp: fc.oneof(fc.constant(-1), fc.integer({ min: 0, max: 2 ** 45 })),
});

test('valid and damaged records get the native verdict and their own timestamps', () => {
  const seen = { valid: 0, invalid: 0 };
  const property = fc.property(
    fc.array(record, { minLength: 1, maxLength: 4 }),
    fc.option(edits),
    fc.integer({ min: 1, max: 40 }),
    (records, changes, chunkBytes) => {
      const valid = encodeBatch({ records }, crc32c);
      const payload = damaged(valid.subarray(BATCH_HEADER_BYTES), changes ?? []);
      const batch = replaceBatchPayload(valid, 0, payload, crc32c);
      const scanner = new RecordScanner(readBatchHeader(batch, 0));
      for (let at = 0; at < payload.length; at += chunkBytes) {
        scanner.push(payload.subarray(at, at + chunkBytes));
      }
      const scan = scanner.finish();
      const fault = validateBatch(batch, 0, batch.length, BatchRules.CLIENT);
      // Only the native validator refuses timestamps before 1970.
      fc.pre(fault !== BatchFault.BAD_TIMESTAMP);
      seen[fault === 0 ? 'valid' : 'invalid'] += 1;
      if (fault !== 0) return assert.ok('error' in scan);
      const times = [...iterateRecords(batch, 0)].map((it) => it.timestamp).filter((it) => it >= 0);
      const keylessCount = [...iterateRecords(batch, 0)].filter((it) => it.key === null).length;
      assert.equal(scan, {
        minTimestamp: Math.min(...times),
        maxTimestamp: Math.max(-1, ...times),
        keylessCount,
      });
      assert.is(batchFields[BATCH_KEYLESS_COUNT], keylessCount);
    },
  );
  fc.assert(property, { seed: 1, numRuns: 3_000 });
  assert.ok(seen.valid > 300 && seen.invalid > 300, JSON.stringify(seen));
});

test.run();
