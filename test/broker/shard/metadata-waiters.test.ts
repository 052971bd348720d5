/** A waiter is woken exactly once, by a metadata change or by its timeout. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { TimerClock } from '#src/base/clock.js';
import { MetadataWaiters } from '#src/broker/shard/metadata-waiters.js';

/** A clock whose timers and deferred callbacks the test runs. */
class Bench {
  readonly alarms = new Set<() => void>();
  readonly woken: string[] = [];
  readonly news: MetadataWaiters;
  #soon: (() => void)[] = [];

  constructor() {
    const after = (_ms: number, run: () => void) => {
      this.alarms.add(run);
      return () => void this.alarms.delete(run);
    };
    const soon = (run: () => void): void => void this.#soon.push(run);
    this.news = new MetadataWaiters({ after, soon } as Partial<TimerClock> as TimerClock);
  }

  wait(name: string): void {
    this.news.next(1_000, () => void this.woken.push(name));
  }

  endTurn(): void {
    for (const run of this.#soon.splice(0)) run();
  }
}

test('changes in one iteration wake each waiter once and cancel its timer', () => {
  const bench = new Bench();
  for (const name of ['a', 'b']) bench.wait(name);
  bench.news.notify();
  bench.news.notify();
  assert.equal(bench.woken, [], 'first everything is heard');
  bench.endTurn();
  bench.news.notify();
  bench.endTurn();
  assert.equal(bench.woken, ['a', 'b']);
  assert.is(bench.alarms.size, 0);
});

test('a callback that waits again waits for the next change', () => {
  const bench = new Bench();
  bench.news.next(1_000, () => bench.wait('again'));
  bench.news.notify();
  bench.endTurn();
  assert.equal(bench.woken, []);
  bench.news.notify();
  bench.endTurn();
  assert.equal(bench.woken, ['again']);
});

test('a waiter that timed out is not woken again', () => {
  const bench = new Bench();
  bench.wait('a');
  for (const ring of [...bench.alarms]) ring();
  bench.news.notify();
  bench.endTurn();
  assert.equal(bench.woken, ['a']);
});

test.run();
