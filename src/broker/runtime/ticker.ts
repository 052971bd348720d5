/**
 * Ticks a thread every {@link TICK_MS}, or twice per double interval while it is idle. Idle threads
 * align their wake-ups to the wall clock, so that heartbeats find the receiver awake, which saves a
 * quarter of the idle CPU time.
 *
 * Missed ticks are not made up, so a thread that was blocked reads its sockets before it times out
 * a peer.
 */
import type { TimerClock, CancelTimer } from '../../base/clock.js';
import type { WallMs } from '../../base/units.js';
import type { LoopMeter } from '../../observability/loop-meter.js';
import { TICK_MS } from './tuning.js';
import type { TurnLoop } from './turn-loop.js';

export type TickerOptions = {
  readonly clock: TimerClock;
  readonly onTick: () => void;
  /** The ticks of one wake-up share an iteration. */
  readonly turn: Pick<TurnLoop, 'begin' | 'end'>;
  /** Whether ticks may be coalesced. */
  readonly isIdle: () => boolean;
  readonly meter: LoopMeter;
};

export function startTicks({ clock, turn, onTick, isIdle, meter }: TickerOptions): CancelTimer {
  let ticks = 1;
  let dueMs = 0;
  let cancel: CancelTimer = () => undefined;
  const plan = (): void => {
    ticks = isIdle() ? 2 : 1;
    const nextMs = ticks === 1 ? TICK_MS : delayToAlignedTick(clock.wallMs());
    dueMs = clock.monotonicMs() + nextMs;
    cancel = clock.wake(nextMs, wake);
  };
  const wake = (): void => {
    meter.recordDelay(clock.monotonicMs() - dueMs);
    turn.begin();
    for (let i = 0; i < ticks; i++) onTick();
    turn.end();
    plan();
  };
  plan();
  return () => cancel();
}

/** Between 0.5 and 1.5 periods from now, even if the wall clock jumps. */
function delayToAlignedTick(nowMs: WallMs): number {
  const periodMs = 2 * TICK_MS;
  const leftMs = periodMs - (nowMs % periodMs);
  return leftMs < TICK_MS ? leftMs + periodMs : leftMs;
}
