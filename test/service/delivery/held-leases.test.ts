/** Held leases against a map with one entry per message. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Prng } from '#src/base/prng.js';
import type { LeaseRun } from '#src/delivery/dispatcher-calls.js';
import { HeldLeases } from '#src/service/delivery/held-leases.js';
import { mergeRuns, splitRuns } from '#src/service/delivery/lease-runs.js';

test('overlapping runs are replaced, deleted and expired message by message', () => {
  const random = new Prng(1);
  const held = new HeldLeases();
  const model = new Map<number, { run: LeaseRun; untilMs: number }>();
  const sorted = () => [...model.values()].sort((a, b) => a.run.baseOffset - b.run.baseOffset);
  for (let nowMs = 0; nowMs < 1_000; nowMs++) {
    const [baseOffset, count, attempt] = [random.int(0, 40), random.int(1, 9), random.int(1, 3)];
    const range = { baseOffset, count, attempt, generation: 0 };
    const singles = splitRuns([range]);
    const before = singles.flatMap((run) => model.get(run.baseOffset)?.run ?? []);
    assert.is(held.has(baseOffset, attempt), model.get(baseOffset)?.run.attempt === attempt);
    assert.equal(held.runsAt(baseOffset, count), before.length < count ? null : mergeRuns(before));
    if (random.chance(0.6)) {
      const untilMs = nowMs + random.int(0, 30);
      assert.equal(held.set(range, untilMs), before);
      for (const run of singles) model.set(run.baseOffset, { run, untilMs });
    } else {
      assert.equal(splitRuns(held.delete(range)), before);
      for (const run of singles) model.delete(run.baseOffset);
    }
    const expired = sorted().flatMap(({ run, untilMs }) => (untilMs <= nowMs ? [run] : []));
    assert.equal(held.expire(nowMs), expired);
    for (const run of expired) model.delete(run.baseOffset);
    if (random.chance(0.02)) for (const both of [held, model]) both.clear();
    assert.equal([held.size, held.runs()], [model.size, mergeRuns(sorted().map(({ run }) => run))]);
  }
});

test.run();
