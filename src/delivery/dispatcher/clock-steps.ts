/**
 * Lease deadlines and retry times are stored as wall-clock times, to survive a failover. They stand
 * for durations, so they must follow a clock that is set back.
 */
import type { WallMs } from '../../base/units.js';
import type { RunTable } from './run-table.js';

/** A smaller step is not worth rewriting the runs. */
const STEP_MS_MIN = 1_000;

/** Takes two consecutive readings. The time between them counts as zero, so nothing ends early. */
export function followClockStep(table: RunTable, beforeMs: WallMs, nowMs: WallMs): void {
  const stepMs = beforeMs - nowMs;
  if (stepMs < STEP_MS_MIN) return;
  for (const run of [...table.all]) {
    const { status } = run;
    if (status.untilMs === null || status.state === 'scheduled') continue;
    table.update(run, { ...status, untilMs: Math.max(nowMs, status.untilMs - stepMs) });
  }
}
