/** Converts between single leases and runs of them. Pure. */
import type { LeaseRun } from '../../delivery/dispatcher-calls.js';

export function isContinuation(run: LeaseRun, next: LeaseRun): boolean {
  return (
    next.baseOffset === run.baseOffset + run.count &&
    next.attempt === run.attempt &&
    next.generation === run.generation
  );
}

/** Keeps the order, and drops any other fields. */
export function mergeRuns(runs: Iterable<LeaseRun>): LeaseRun[] {
  const merged: { -readonly [Field in keyof LeaseRun]: number }[] = [];
  for (const run of runs) {
    const { baseOffset, count, attempt, generation } = run;
    const last = merged.at(-1);
    if (last !== undefined && isContinuation(last, run)) last.count += count;
    else merged.push({ baseOffset, count, attempt, generation });
  }
  return merged;
}

/** One run per message. */
export function splitRuns(runs: readonly LeaseRun[]): LeaseRun[] {
  const singles: LeaseRun[] = [];
  for (const { baseOffset, count, attempt, generation } of runs) {
    for (let i = 0; i < count; i++) {
      singles.push({ baseOffset: baseOffset + i, count: 1, attempt, generation });
    }
  }
  return singles;
}
