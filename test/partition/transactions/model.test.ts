/**
 * Random histories against a naive model that derives the last stable offset and the visible
 * batches from a list of all batches. Limits are tiny, so that pages and overflows occur.
 */
import fc from 'fast-check';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { crc32c } from '#src/native/crc32c.js';
import { replayProducers } from '#src/partition/producers/producer-recovery.js';
import { parseProducers } from '#src/partition/producers/producer-snapshot.js';
import { ProducerState } from '#src/partition/producers/producer-state.js';
import { Fixture } from './fixture.js';

type Kind = 'plain' | 'data' | 'commit' | 'abort';
type Batch = { kind: Kind; producerId: number; offset: number; nextOffset: number };

const PRODUCERS = [1, 2, 3];
const ENDED_MAX = 3;
const WEIGHTS = {
  ...{ data: 16, abort: 8, commit: 4, plain: 2, replicate: 4, truncate: 1, deleteRecords: 1 },
  ...{ crash: 1, restart: 1, losePage: 1, capture: 1 },
};
type Action = keyof typeof WEIGHTS;

const seen = { overflows: 0, lostPages: 0, cutTransactions: 0, spanningAborts: 0, hidden: 0 };

class History {
  readonly #fixture = new Fixture({ pageEntries: 2, endedMax: ENDED_MAX });
  /** The retained batches. */
  #log: Batch[] = [];
  #logStartOffset = 0;
  #highWatermark = 0;
  /** Until this is committed, an overflow may hold the last stable offset back. */
  #exactFrom = 0;

  data(n: number): void {
    const producerId = pick(PRODUCERS, n);
    const { producerEpoch = 0, lastSequence = -1 } = this.#status(producerId) ?? {};
    const write = { producerId, producerEpoch, baseSequence: lastSequence + 1, count: 1 + (n % 2) };
    this.#append('data', producerId, () => this.#fixture.produce(write));
  }

  plain(): void {
    this.#append('plain', -1, () => this.#fixture.produce({ producerId: -1, attributes: 0 }));
  }

  abort(n: number): void {
    this.#end('abort', pick(PRODUCERS, n));
  }

  commit(n: number): void {
    this.#end('commit', pick(PRODUCERS, n));
  }

  replicate(n: number): void {
    this.#highWatermark = pick(this.#boundaries(this.#highWatermark).slice(-4), n);
    this.#fixture.commit(this.#highWatermark);
  }

  truncate(n: number): void {
    const offset = pick(this.#boundaries(this.#highWatermark), n);
    this.#fixture.truncate(offset);
    this.#log = this.#log.filter((it) => it.offset < offset);
  }

  deleteRecords(n: number): void {
    const offset = Math.min(this.#logStartOffset + (n % 25), this.#highWatermark);
    if (offset > this.#stableOffset) seen.cutTransactions++;
    this.#fixture.deleteBelow(offset);
    this.#logStartOffset = offset;
    this.#log = this.#log.filter((it) => it.nextOffset > offset);
  }

  crash(): void {
    this.#fixture.restart(false);
  }

  restart(): void {
    const before = this.#fixture.partition.producers.status();
    this.#fixture.restart(true);
    assert.equal(this.#fixture.partition.producers.status(), before);
  }

  losePage(n: number): void {
    const { disk, pagePaths } = this.#fixture;
    if (pagePaths.length === 0) return;
    seen.lostPages++;
    if (n % 5 === 0) disk.unlink(pick(pagePaths, n));
    else disk.flipBit(pick(pagePaths, n), n % 50, 0);
  }

  /** The state at an offset, and a replay from there, give the current state. */
  capture(n: number): void {
    const { partition, disk } = this.#fixture;
    const stable = partition.lastStableOffset;
    const offsets = this.#boundaries(0).filter((it) => it <= stable);
    const offset = pick(offsets, n);
    const base = parseProducers(partition.captureProducers(offset), crc32c);
    assert.ok(base);
    seen.spanningAborts += base.transactions.unstable.length;
    const state = new ProducerState();
    replayProducers(disk, partition.log, state, base);
    assert.equal(state.status(), partition.producers.status());
    const replayed = state.transactions.lastStableOffset(this.#highWatermark);
    assert.is(Math.max(replayed, this.#logStartOffset), this.#stableOffset);
    const aborted = state.transactions.aborted.between(offset, stable) ?? [];
    for (const batch of this.#between(offset, stable)) {
      if (batch.kind !== 'data' || batch.nextOffset > stable) continue;
      const own = aborted.filter((it) => it.producerId === batch.producerId);
      const isListed = own.some(
        (it) => it.firstOffset <= batch.offset && batch.offset < it.lastOffset,
      );
      assert.is(isListed, this.#markerOf(batch)?.kind === 'abort');
    }
  }

  check(n: number): void {
    const { lastStableOffset } = this.#fixture.partition;
    if (this.#highWatermark >= this.#exactFrom) assert.is(lastStableOffset, this.#stableOffset);
    else assert.ok(lastStableOffset <= this.#stableOffset);
    if (lastStableOffset < this.#stableOffset) seen.overflows++;
    for (const id of PRODUCERS) {
      const first = this.#log.find(
        (it) => it.producerId === id && it.kind === 'data' && !this.#markerOf(it),
      );
      assert.is(this.#status(id)?.currentTxnStartOffset ?? -1, first?.offset ?? -1);
    }
    const from = this.#logStartOffset + (n % (this.#highWatermark - this.#logStartOffset + 1));
    const readable = from < lastStableOffset ? this.#between(from, lastStableOffset) : [];
    const expected = readable.filter(
      (it) => it.kind === 'plain' || this.#markerOf(it)?.kind === 'commit',
    );
    assert.equal(this.#consume(from, 1 + n), expected);
  }

  /** Filters as the Java consumer does, which knows only where an aborted transaction begins. */
  #consume(from: number, maxBytes: number): Batch[] {
    const { error, data, aborted = [] } = this.#fixture.fetch(from, maxBytes);
    assert.is(error, null);
    if (data?.kind !== 'range') return [];
    const upcoming = new Set(aborted);
    const aborting = new Set<number>();
    const visible = this.#between(from, data.range.nextOffset).filter((batch) => {
      for (const it of upcoming) {
        if (it.firstOffset < batch.nextOffset && upcoming.delete(it)) aborting.add(it.producerId);
      }
      if (batch.kind === 'abort') aborting.delete(batch.producerId);
      if (aborting.has(batch.producerId)) seen.hidden++;
      return !isMarker(batch) && !aborting.has(batch.producerId);
    });
    return [...visible, ...this.#consume(data.range.nextOffset, maxBytes)];
  }

  get #stableOffset(): number {
    const isUndecided = (it: Batch) =>
      it.kind === 'data' && (this.#markerOf(it)?.offset ?? Infinity) >= this.#highWatermark;
    const first = this.#log.find(isUndecided)?.offset ?? Infinity;
    return Math.max(this.#logStartOffset, Math.min(first, this.#highWatermark));
  }

  #markerOf({ kind, producerId, offset }: Batch): Batch | undefined {
    if (kind !== 'data') return undefined;
    return this.#log.find(
      (it) => it.offset > offset && it.producerId === producerId && isMarker(it),
    );
  }

  #between(from: number, to: number): Batch[] {
    return this.#log.filter((it) => it.nextOffset > from && it.offset < to);
  }

  #boundaries(from: number): number[] {
    return [...this.#log.map((it) => it.offset), this.#fixture.endOffset].filter(
      (it) => it >= from,
    );
  }

  #status(id: number) {
    return this.#fixture.partition.producers.status().find((it) => it.producerId === id);
  }

  #end(kind: 'commit' | 'abort', producerId: number): void {
    const isEpochBumped = producerId === 2;
    const producerEpoch = (this.#status(producerId)?.producerEpoch ?? 0) + Number(isEpochBumped);
    const marker = { producerId, producerEpoch, isEpochBumped, isCommit: kind === 'commit' };
    this.#append(kind, producerId, () => this.#fixture.end(marker));
    const overflowed = this.#log.filter(isMarker).at(-1 - ENDED_MAX);
    this.#exactFrom = Math.max(this.#exactFrom, overflowed?.nextOffset ?? 0);
  }

  #append(kind: Kind, producerId: number, write: () => unknown): void {
    const offset = this.#fixture.endOffset;
    const responses = write();
    assert.ok(this.#fixture.endOffset > offset, `${kind} was refused: ${responses}`);
    this.#log.push({ kind, producerId, offset, nextOffset: this.#fixture.endOffset });
  }
}

function isMarker({ kind }: Batch): boolean {
  return kind === 'commit' || kind === 'abort';
}

function pick<T>(items: readonly T[], n: number): T {
  return items[n % items.length] as T;
}

test('read_committed is a function of the log, whatever happened to the replica', () => {
  const action = fc.oneof(
    ...Object.entries(WEIGHTS).map(([name, weight]) => ({
      weight,
      arbitrary: fc.constant(name as Action),
    })),
  );
  const steps = fc.array(fc.tuple(action, fc.nat(999)), { maxLength: 150, size: 'max' });
  const property = fc.property(fc.noBias(steps), (list) => {
    const history = new History();
    for (const [name, n] of list) {
      history[name](n);
      history.check(n);
    }
  });
  fc.assert(property, { seed: 1, numRuns: 100, includeErrorInReport: true });
  assert.ok(
    Object.values(seen).every((count) => count >= 5),
    JSON.stringify(seen),
  );
});

test.run();
