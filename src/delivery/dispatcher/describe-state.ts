/** A subscription partition's replicated state as text, for comparison with a replay. Pure. */
import { asBuffer } from '../../base/as-buffer.js';
import type { StoredState } from './subscription-state.js';
import type { TrackedRun } from './tracked-run.js';

/** Leaves out the position's cursors, which follow the clock without a write. */
export function describeState(state: StoredState): string {
  const { position, generation, totals, ledger, move, runs } = state;
  const moving = move && [
    asBuffer(move.plan).toString('hex'),
    describeRuns(move.runs),
    move.resetFrom,
  ];
  const counts = [...Object.entries(totals), ...Object.entries(ledger)].sort();
  return JSON.stringify([position.floor, generation, counts, moving, describeRuns(runs)]);
}

function describeRuns(runs: readonly TrackedRun[]): unknown[] {
  return runs
    .toSorted((a, b) => a.baseOffset - b.baseOffset)
    .map(({ baseOffset, count, sequence, status }) => {
      const { state, attempts, untilMs } = status;
      const owner = state === 'leased' ? [status.owner.consumerId, status.generation] : null;
      const deadlineMs = state === 'dead-lettering' ? null : untilMs;
      return [baseOffset, count, sequence, state, attempts, deadlineMs, owner];
    });
}
