/** Checks the batch splitter against the sizes of encoded batches. */
import fc from 'fast-check';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { splitBatches } from '#src/records/split-batches.js';
import { encodeBatch, type RecordInput } from '#src/records/batch.js';

function sizeOf(records: readonly RecordInput[]): number {
  return encodeBatch({ records }, () => 0).length;
}

test('batches keep the order and are as full as the limit allows', () => {
  const record = fc.record({ value: fc.string(), timestamp: fc.nat() });
  const lists = fc.array(record, { minLength: 1, maxLength: 150, size: 'max' });
  fc.assert(
    fc.property(lists, fc.integer({ min: 100, max: 2_000 }), (records, limit) => {
      const batches = splitBatches(records, limit);
      assert.ok(Array.isArray(batches));
      assert.equal(batches.flat(), records);
      for (const [i, batch] of batches.entries()) {
        assert.ok(sizeOf(batch) <= limit);
        const next = batches[i + 1]?.[0];
        if (next !== undefined) assert.ok(sizeOf([...batch, next]) > limit);
      }
    }),
    { seed: 1 },
  );
});

test('reports a record that is one byte too large', () => {
  const [small, large] = [{ value: '' }, { value: 'x'.repeat(100) }];
  const batchBytes = sizeOf([large]);
  assert.equal(splitBatches([small, large], batchBytes), [[small], [large]]);
  assert.equal(splitBatches([small, large], batchBytes - 1), { index: 1, batchBytes });
});

test.run();
