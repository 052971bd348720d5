/** A thread's ticks: one by one while it works, two together while all is calm. */
import type { TimerClock } from '#src/base/clock.js';
import { TICK_MS } from '#src/broker/runtime/tuning.js';
import { startTicks } from '#src/broker/runtime/ticker.js';
import type { LoopMeter } from '#src/observability/loop-meter.js';
import { test } from 'uvu';
import * as assert from 'uvu/assert';

const NIGHT = 1_766_534_400_000;

test('a calm thread wakes half as often, with all others, and misses no tick', () => {
  let nowMs = 17;
  let isIdle = false;
  let ticks = 0;
  const late: number[] = [];
  const alarm = { ms: 0, run: (): void => undefined };
  const clock = {
    monotonicMs: () => nowMs,
    wallMs: () => NIGHT + nowMs,
    wake: (ms: number, run: () => void) => {
      Object.assign(alarm, { ms, run });
      return () => undefined;
    },
  } as unknown as TimerClock;
  const wake = (lateMs = 0): number => {
    nowMs += alarm.ms + lateMs;
    const before = ticks;
    alarm.run();
    return ticks - before;
  };
  let turns = 0;
  startTicks({
    clock,
    turn: { begin: () => turns++, end: () => undefined },
    onTick: () => ticks++,
    isIdle: () => isIdle,
    meter: { recordDelay: (lateMs: number) => late.push(lateMs) } as unknown as LoopMeter,
  });
  isIdle = true;
  assert.is(wake(), 1);
  for (const periods of [2, 3, 4]) {
    assert.is(wake(), 2);
    assert.is(nowMs, periods * 2 * TICK_MS, 'the same moment for all');
  }
  isIdle = false;
  assert.is(wake(10_000), 2, 'time in which it stood still says nothing of others');
  assert.is(wake(), 1);
  assert.equal(late, [0, 0, 0, 0, 10_000, 0]);
  assert.is(turns, late.length);
});

test.run();
