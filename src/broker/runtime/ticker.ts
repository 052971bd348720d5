/**
 * The ticks of a thread: one every {@link TICK_MS}, two together while all is calm. Calm threads
 * wake at the same moments of the wall clock: what each then says to the others finds them awake,
 * which takes a quarter less of the processor than to wake them one by one.
 * Promise: never more than two ticks at once, however long the thread stood still, so that it reads
 * its sockets before it judges anybody's silence. Any thread.
 */
import type { AlarmClock, CallOff } from '../../base/clock.js';
import type { WallMs } from '../../base/units.js';
import type { LoopMeter } from '../../observability/loop-meter.js';
import { TICK_MS } from './knobs.js';
import type { TurnLoop } from './turn-loop.js';

export type TickerOptions = {
  readonly clock: AlarmClock;
  readonly onTick: () => void;
  /** All ticks of a wake-up are one turn. */
  readonly turn: Pick<TurnLoop, 'begin' | 'end'>;
  /** Nothing here needs the next tick in time. */
  readonly isCalm: () => boolean;
  readonly meter: LoopMeter;
};

export function startTicks({ clock, turn, onTick, isCalm, meter }: TickerOptions): CallOff {
  let ticks = 1;
  let dueMs = 0;
  let callOff: CallOff = () => undefined;
  const plan = (): void => {
    ticks = isCalm() ? 2 : 1;
    const nextMs = ticks === 1 ? TICK_MS : toSharedMoment(clock.wallMs());
    dueMs = clock.monotonicMs() + nextMs;
    callOff = clock.wake(nextMs, wake);
  };
  const wake = (): void => {
    meter.woken(clock.monotonicMs() - dueMs);
    turn.begin();
    for (let i = 0; i < ticks; i++) onTick();
    turn.end();
    plan();
  };
  plan();
  return () => callOff();
}

/** Half a period from now at least, and one and a half at most, whatever the wall clock does. */
function toSharedMoment(nowMs: WallMs): number {
  const periodMs = 2 * TICK_MS;
  const leftMs = periodMs - (nowMs % periodMs);
  return leftMs < TICK_MS ? leftMs + periodMs : leftMs;
}
