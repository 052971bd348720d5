/**
 * Random transactions, plain commits, deletions, snapshots and faults, checked against a model that
 * keeps the whole history: a key has the value of its last record that is plain or committed.
 */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Prng } from '#src/base/prng.js';
import { GROUP, GroupBench } from '../group-bench.js';
import { commitInTxn, endTxn, stableOffset } from './txn-calls.js';

const PARTITIONS = [0, 1, 2];

/** A write of `value` (-1 deletes), or the marker of a producer. */
type Operation = {
  readonly producerId?: number;
  readonly partitions?: readonly number[];
  readonly value?: number;
  readonly isCommit?: boolean;
};

function expected(history: readonly Operation[], partition: number) {
  const outcomes = new Map<number | undefined, boolean>([[undefined, true]]);
  let offset: number | undefined;
  let isOpen = false;
  for (const { producerId, partitions, value, isCommit } of [...history].reverse()) {
    if (isCommit !== undefined) outcomes.set(producerId, isCommit);
    if (!partitions?.includes(partition)) continue;
    if (outcomes.get(producerId) === true) offset ??= value;
    isOpen ||= !outcomes.has(producerId);
  }
  return { offset: offset ?? -1, isOpen };
}

class Run {
  readonly bench = new GroupBench({ snapshotRecordsMin: 4, snapshotLiveRatio: 1 });
  readonly #random: Prng;
  #history: (Operation & { readonly endOffset: number })[] = [];

  constructor(seed: number) {
    this.#random = new Prng(seed);
    this.bench.partition.isInstant = seed % 4 === 0;
  }

  step(value: number): void {
    const { bench } = this;
    const log = bench.partition;
    const roll = this.#random.float();
    if (roll < 0.6) {
      const before = log.logEndOffset;
      log.refusal = this.#random.chance(0.15) ? 'NOT_ENOUGH_REPLICAS' : null;
      const operation = this.#operate(value);
      log.refusal = null;
      const endOffset = log.logEndOffset;
      if (endOffset > before) this.#history.push({ ...operation, endOffset });
    } else if (roll < 0.8) log.commit(this.#random.int(1, 8));
    else if (roll < 0.93) bench.pass(this.#random.chance(0.5) ? 500 : 5_000);
    else if (roll < 0.97) {
      bench.failover(this.#random.chance(0.5));
      this.#history = this.#history.filter(({ endOffset }) => endOffset <= log.logEndOffset);
    } else this.#maybeTimeOut();
  }

  check(where: string): void {
    const { bench } = this;
    const { highWatermark } = bench.partition;
    const committed = this.#history.filter(({ endOffset }) => endOffset <= highWatermark);
    for (const partition of PARTITIONS) {
      const { offset, isOpen } = expected(committed, partition);
      const stable = isOpen ? 'UNSTABLE_OFFSET_COMMIT' : offset;
      assert.is(bench.committed(partition), offset, where);
      if (isOpen || committed.length === this.#history.length) {
        assert.is(stableOffset(bench, partition), stable, where);
      }
    }
  }

  #operate(value: number): Operation {
    const { bench } = this;
    const roll = this.#random.float();
    const producerId = Math.floor(3 * this.#random.float());
    const partition = Math.floor(PARTITIONS.length * this.#random.float());
    const partitions = [partition];
    if (roll < 0.4) {
      commitInTxn(bench, producerId, value, { partition });
      return { producerId, partitions, value };
    }
    if (roll < 0.75) {
      const isCommit = this.#random.chance(0.7);
      endTxn(bench, producerId, isCommit);
      return { producerId, isCommit };
    }
    if (roll < 0.9) {
      bench.commit(value, { partition });
      return { partitions, value };
    }
    if (roll < 0.96) {
      const topics = [{ name: 't', partitions: [{ partitionIndex: partition }] }];
      bench.coordinator.deleteOffsets({ groupId: GROUP, topics }, () => undefined);
      return { partitions, value: -1 };
    }
    bench.coordinator.deleteGroup({ groupId: GROUP }, () => undefined);
    return { partitions: PARTITIONS, value: -1 };
  }

  /** Only with a marker in flight: a plain write that times out may or may not apply. */
  #maybeTimeOut(): void {
    const { bench } = this;
    const log = bench.partition;
    const inFlight = this.#history.filter(({ endOffset }) => endOffset > log.highWatermark);
    if (!inFlight.some(({ value }) => value === undefined)) return;
    log.timeOut();
    log.commit();
    bench.pass(1_500);
    bench.load();
  }
}

test('pending offsets appear if and only if their transaction commits, in log order', () => {
  let trims = 0;
  for (let seed = 1; seed <= 60; seed++) {
    const run = new Run(seed);
    for (let step = 0; step < 200; step++) {
      run.step(step);
      run.check(`seed ${seed}, step ${step}`);
    }
    trims += run.bench.partition.proposals.length;
  }
  assert.ok(trims > 100, `only ${trims} trims`);
});

test.run();
