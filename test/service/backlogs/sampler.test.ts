/** When the sampler runs, and what its history keeps. */
import { setImmediate } from 'node:timers/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { Measurement } from '#src/service/backlogs/sample.js';
import { BacklogSampler, WATCH_MS } from '#src/service/backlogs/sampler.js';
import { HISTORY_MS, Series } from '#src/service/backlogs/series.js';

class Source {
  readonly sampler = new BacklogSampler((error) => assert.unreachable(String(error)));
  readonly timers = new Set<{ atMs: number; run: () => void }>();
  nowMs = 0;
  rounds = 0;
  callCount = 1;
  hasAllGroups = true;
  readonly #after = (ms: number, run: () => void) => {
    const timer = { atMs: this.nowMs + ms, run };
    this.timers.add(timer);
    return () => void this.timers.delete(timer);
  };
  readonly clock = {
    ...{ monotonicMs: () => this.nowMs, wallMs: () => this.nowMs },
    ...{ after: this.#after, wake: this.#after, soon: () => {} },
  };

  async measure() {
    const { hasAllGroups, callCount } = this;
    this.rounds += 1;
    return { measurements: hasAllGroups ? [this.#group()] : [], hasAllGroups, callCount };
  }

  async advance(ms: number): Promise<void> {
    const untilMs = this.nowMs + ms;
    for (const timer of this.timers) {
      if (timer.atMs > untilMs) break;
      this.nowMs = timer.atMs;
      this.timers.delete(timer);
      timer.run();
      await setImmediate();
    }
    this.nowMs = untilMs;
  }

  async backlogs(isFresh = false) {
    const { readers } = await this.sampler.read(this, isFresh);
    return Series.sum(Array.from(readers.values(), ({ series }) => series)).backlog;
  }

  #group(): Measurement {
    const count = this.rounds;
    const partition = {
      ...{ arrived: count, consumed: 0, backlog: count, waiting: count, offset: 0, deleted: 0 },
      ...{ ageMs: null, unreadBytes: null, isAtOpenTransaction: false, member: null },
    };
    const sample = {
      ...{ atMs: this.nowMs, partitions: new Map([[0, partition]]), unavailableCount: 0 },
      ...{ consumerCount: 1, retentionMs: null, retentionBytes: null, subscription: null },
    };
    return { id: 'g', reader: { kind: 'group', name: 'g', topic: 't' }, sample };
  }
}

test('it samples from the first request until long after the last, and then forgets', async () => {
  const source = new Source();
  assert.equal(await Promise.all([source.backlogs(), source.backlogs()]), [[1], [1]]);
  await source.advance(10_000);
  assert.equal(await source.backlogs(), [1, 2, 3]);
  await source.advance(2 * WATCH_MS);
  assert.equal([source.rounds, source.timers.size], [2 + WATCH_MS / 5_000, 0]);
  assert.is((await source.backlogs()).length, 1);
  source.sampler.close();
  assert.is(source.timers.size, 0);
});

test('a large cluster is sampled less often, however many fresh rounds are requested', async () => {
  const source = new Source();
  source.callCount = 30_000;
  for (let s = 0; s < 60; s++) {
    await source.backlogs(true);
    await source.advance(1_000);
  }
  assert.is(source.rounds, 5);
});

test('a group whose coordinator does not respond has a gap in its history', async () => {
  const source = new Source();
  await source.backlogs();
  for (const hasAllGroups of [false, true]) {
    source.hasAllGroups = hasAllGroups;
    await source.advance(5_000);
  }
  assert.equal(await source.backlogs(), [1, null, 3]);
});

test('a series is bounded by time and by rows, and an idle one takes two rows', () => {
  const [idle, busy] = [new Series(), new Series()] as const;
  const endMs = 2 * HISTORY_MS;
  for (let atMs = 0; atMs <= endMs; atMs += 5_000) {
    idle.add(atMs, { backlog: 7, arrivalRate: 0, consumptionRate: null }, 1e6);
    busy.add(atMs, { backlog: atMs, arrivalRate: 1, consumptionRate: 0 }, 2);
  }
  assert.equal(Series.sum([idle, busy]), {
    atMs: [HISTORY_MS, endMs - 5_000, endMs],
    backlog: [7, endMs - 4_993, endMs + 7],
    arrivalRate: [0, 1, 1],
    consumptionRate: [null, null, null],
  });
});

test.run();
