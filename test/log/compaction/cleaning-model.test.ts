/** The cleaner against a naive model, on random logs with transactions and every codec. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Prng } from '#src/base/prng.js';
import { isCleaningDue } from '#src/log/compaction/cleaning-due.js';
import { crc32c } from '#src/native/crc32c.js';
import {
  CONTROL_BIT,
  hasValidCrc,
  LOG_APPEND_TIME_BIT,
  nextOffsetOf,
  readBatchHeader,
  TRANSACTIONAL_BIT,
} from '#src/records/batch.js';
import { type AbortedTransaction, encodeMarker } from '#src/records/transaction-marker.js';
import { batchOf, CleanerLog, entriesOf } from './cleaner-log.js';

const SEEDS = 60;
const CONFIG = { deleteRetentionMs: 100, minLagMs: 0, maxLagMs: Infinity, minDirtyRatio: 0 };

type Transaction = { readonly firstOffset: number; readonly isCommit: boolean };
type Written = {
  readonly entry: ReturnType<typeof entriesOf>[number];
  readonly transaction: Transaction | undefined;
};

class History {
  readonly log = new CleanerLog();
  readonly written: Written[] = [];
  readonly aborted: AbortedTransaction[] = [];
  readonly #open = new Map<number, Transaction>();
  readonly #prng: Prng;

  constructor(prng: Prng) {
    this.#prng = prng;
    const keys = prng.pick([3, 15, 60]);
    for (let i = 0; i < 40; i++) {
      const producerId = prng.int(0, 3);
      if (this.#open.has(producerId) && prng.chance(0.5)) this.#end(producerId);
      else this.#produce(producerId, keys);
    }
    for (const producerId of this.#open.keys()) this.#end(producerId);
    if (prng.chance(0.5)) this.#produce(0, keys);
  }

  /** What remains after cleaning up to `endOffset`, with tombstones expired below `expiredTo`. */
  expected(endOffset: number, expiredTo: number): Written['entry'][] {
    const isMarker = ({ entry }: Written) => (entry.attributes & CONTROL_BIT) !== 0;
    const committed = this.written
      .slice(0, endOffset)
      .filter((it) => !isMarker(it) && it.transaction?.isCommit !== false);
    const newest = new Map(committed.map(({ entry }) => [entry.key, entry.offset]));
    const live = committed.filter(
      ({ entry: { key, value, offset } }) =>
        key === null || (newest.get(key) === offset && (value !== null || offset >= expiredTo)),
    );
    const stays = (it: Written, offset: number): boolean => {
      if (!isMarker(it)) return offset >= endOffset || live.includes(it);
      const hasData = live.some(({ transaction }) => transaction === it.transaction);
      return hasData || offset >= Math.min(expiredTo, endOffset - 1);
    };
    return this.written.filter(stays).map(({ entry }) => entry);
  }

  /** Producer 0 is not transactional. */
  #produce(producerId: number, keys: number): void {
    const prng = this.#prng;
    const firstOffset = this.log.endOffset;
    if (producerId > 0 && !this.#open.has(producerId)) {
      this.#open.set(producerId, { firstOffset, isCommit: prng.chance(0.6) });
    }
    const records = Array.from({ length: prng.int(1, 6) }, () => ({
      key: prng.chance(0.03) ? null : 'k'.repeat(prng.int(0, keys)),
      value: prng.chance(0.2) ? null : 'v'.repeat(prng.pick([0, 5, 200])),
      timestamp: prng.int(0, 100_000),
      headers: prng.chance(0.2) ? [{ key: 'name', value: Buffer.from('text') }] : [],
    }));
    const attributes =
      (producerId > 0 ? TRANSACTIONAL_BIT : 0) | prng.pick([0, 0, LOG_APPEND_TIME_BIT]);
    const input = { records, producerId, producerEpoch: 2, baseSequence: firstOffset, attributes };
    this.#append(batchOf(input, prng.pick([0, 0, 0, 0, 1, 2, 3, 4])), producerId);
  }

  #end(producerId: number): void {
    const { firstOffset, isCommit } = this.#open.get(producerId) as Transaction;
    if (!isCommit) this.aborted.push({ producerId, firstOffset, lastOffset: this.log.endOffset });
    const marker = { producerId, producerEpoch: 2, isCommit, coordinatorEpoch: 0, timestamp: 1 };
    this.#append(encodeMarker(marker, crc32c), producerId);
    this.#open.delete(producerId);
  }

  #append(batch: Buffer, producerId: number): void {
    this.log.append(batch);
    const transaction = this.#open.get(producerId);
    this.written.push(...entriesOf(batch).map((entry) => ({ entry, transaction })));
  }
}

function checkedEntries(batch: Buffer): Written['entry'][] {
  const entries = entriesOf(batch);
  const newest = Math.max(...entries.map(({ timestamp }) => timestamp));
  assert.ok(hasValidCrc(batch, 0, batch.length, crc32c));
  if (entries.length > 0) assert.is(readBatchHeader(batch, 0).maxTimestamp, newest);
  return entries;
}

test('cleaning until nothing is due leaves what the model leaves', () => {
  let overflows = 0;
  for (let seed = 1; seed <= SEEDS; seed++) {
    const prng = new Prng(seed);
    const history = new History(prng);
    const { log, aborted } = history;
    const keyMapBytesMax = prng.pick([200, 1_024, 1 << 20]);
    const points = log.sources.map(({ nextOffset }) => nextOffset).filter(() => prng.chance(0.07));
    let nowMs = 0;
    let horizonOffset = 0;
    for (const endOffset of [...points, log.endOffset]) {
      horizonOffset = prng.pick([endOffset, prng.int(horizonOffset, endOffset + 1)]);
      // The first round cleans, and the others expire tombstones and then their markers.
      for (let round = 0; round < 3; round++, nowMs += CONFIG.deleteRetentionMs) {
        const bounds = { nowMs, horizonOffset };
        for (
          let jobs = 0;
          isCleaningDue({ ...bounds, config: CONFIG, state: log.state, endOffset });
          jobs++
        ) {
          assert.ok(jobs < endOffset + 1, `seed ${seed}: every job makes progress`);
          const { stats } = log.clean(log.job({ ...bounds, aborted, keyMapBytesMax }, endOffset));
          assert.ok(stats.keyMapBytes <= keyMapBytesMax);
          if (log.state.cleanedOffset < endOffset) overflows += 1;
        }
      }
      const batches = log.batches();
      assert.equal(
        batches.flatMap(checkedEntries),
        history.expected(endOffset, horizonOffset),
        `seed ${seed}`,
      );
      assert.ok(batches.some((batch) => nextOffsetOf(readBatchHeader(batch, 0)) === endOffset));
    }
  }
  assert.ok(overflows > SEEDS, `${overflows} jobs filled their key map`);
});

test.run();
