/** The read filter on random interleavings of transactions, from every fetch offset. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Prng } from '#src/base/prng.js';
import { encodeBatch, TRANSACTIONAL_BIT } from '#src/records/batch.js';
import { filterBatches } from '#src/records/batch-filter.js';
import { type AbortedTransaction, encodeMarker } from '#src/records/transaction-marker.js';

const noCrc = () => 0;
const records = [{ value: Buffer.from('v') }];

/** One batch per offset. */
function randomLog(random: Prng) {
  const batches: Buffer[] = [];
  const hidden = new Set<number>();
  const aborted: AbortedTransaction[] = [];
  const open = new Map<number, number[]>();
  for (let offset = 0; offset < 40; offset++) {
    const producerId = random.int(0, 3);
    const offsets = open.get(producerId) ?? [];
    if (random.chance(0.6)) {
      const attributes = random.chance(0.8) ? TRANSACTIONAL_BIT : 0;
      batches.push(encodeBatch({ records, baseOffset: offset, producerId, attributes }, noCrc));
      if (attributes !== 0) open.set(producerId, [...offsets, offset]);
      continue;
    }
    const isCommit = random.chance(0.5);
    const fields = { producerId, isCommit, producerEpoch: 0, coordinatorEpoch: 0, timestamp: 0 };
    const marker = encodeMarker(fields, noCrc);
    marker.writeBigInt64BE(BigInt(offset));
    batches.push(marker);
    hidden.add(offset);
    open.delete(producerId);
    if (isCommit || offsets[0] === undefined) continue;
    aborted.push({ producerId, firstOffset: offsets[0], lastOffset: offset });
    for (const one of offsets) hidden.add(one);
  }
  return { batches, hidden, aborted };
}

test('exactly the markers and the aborted batches are dropped', () => {
  for (let seed = 1; seed <= 50; seed++) {
    const { batches, hidden, aborted } = randomLog(new Prng(seed));
    for (const from of batches.keys()) {
      const overlapping = aborted.filter(({ lastOffset }) => lastOffset >= from);
      const kept = filterBatches(Buffer.concat(batches.slice(from)), overlapping);
      const expected = batches.filter((_, offset) => offset >= from && !hidden.has(offset));
      assert.ok(kept?.equals(Buffer.concat(expected)), `seed ${seed} from ${from}`);
    }
  }
});

test('bytes that are not whole batches are refused', () => {
  assert.is(filterBatches(encodeBatch({ records }, noCrc).subarray(0, -1), null), null);
  assert.is(filterBatches(Buffer.alloc(100), null), null);
});

test.run();
