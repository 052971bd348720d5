/** The states that were replayed from the log and are not served yet. */
import type { Offset } from '../../base/units.js';
import type { SubscriptionPartition } from '../dispatcher-calls.js';
import { RunTable } from './run-table.js';
import type { StateEntry } from './state-records.js';
import type { Move, StateDelta, StoredState } from './subscription-state.js';
import { endOf, type TrackedRun } from './tracked-run.js';

type Loaded = {
  readonly target: SubscriptionPartition;
  readonly last: StateDelta;
  readonly move: Move | null;
  /** In the order in which they were written. */
  readonly runs: Map<Offset, TrackedRun>;
};

export function formatTarget({
  subscriptionId,
  topicId,
  partition,
}: SubscriptionPartition): string {
  return `${subscriptionId}:${topicId}:${partition}`;
}

export class LoadedStates {
  readonly #states = new Map<string, Loaded>();

  apply({ target, delta }: StateEntry): void {
    if (delta === null) return this.delete(target);
    const key = formatTarget(target);
    const before = this.#states.get(key);
    const runs = before?.runs ?? new Map<Offset, TrackedRun>();
    for (const baseOffset of delta.removed) runs.delete(baseOffset);
    for (const run of delta.runs) {
      runs.delete(run.baseOffset);
      runs.set(run.baseOffset, run);
    }
    const move = delta.move === 'unchanged' ? (before?.move ?? null) : delta.move;
    this.#states.set(key, { target, last: delta, move, runs });
  }

  /**
   * Version 0.2.0 could write runs without knowing those of the records just before, so that they
   * overlap. The later run is the one that clients were told of. Returns how many were cut.
   */
  resolveOverlaps(): number {
    let count = 0;
    for (const { runs } of this.#states.values()) {
      const sorted = [...runs.values()].sort((a, b) => a.baseOffset - b.baseOffset);
      const overlaps = (run: TrackedRun, i: number): boolean =>
        endOf(run) > (sorted[i + 1]?.baseOffset ?? Infinity);
      if (sorted.some(overlaps)) count += keepLatest(runs);
    }
    return count;
  }

  targets(): SubscriptionPartition[] {
    return Array.from(this.#states.values(), ({ target }) => target);
  }

  get(target: SubscriptionPartition): StoredState | null {
    const loaded = this.#states.get(formatTarget(target));
    if (loaded === undefined) return null;
    const { position, generation, totals, ledger } = loaded.last;
    return {
      position,
      generation,
      totals,
      ledger,
      move: loaded.move,
      runs: [...loaded.runs.values()],
    };
  }

  delete(target: SubscriptionPartition): void {
    this.#states.delete(formatTarget(target));
  }
}

function keepLatest(runs: Map<Offset, TrackedRun>): number {
  const table = new RunTable([], () => {});
  let cutCount = 0;
  for (const run of runs.values()) {
    const older = table.within(run);
    for (const part of older) table.remove(part);
    table.add(run);
    cutCount += older.length;
  }
  runs.clear();
  for (const run of table.all) runs.set(run.baseOffset, run);
  return cutCount;
}
