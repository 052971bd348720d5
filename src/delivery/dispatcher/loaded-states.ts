/** The states that were replayed from the log and are not served yet. */
import type { Offset } from '../../base/units.js';
import type { SubscriptionPartition } from '../dispatcher-calls.js';
import type { StateEntry } from './state-records.js';
import type { Move, StateDelta, StoredState } from './subscription-state.js';
import type { TrackedRun } from './tracked-run.js';

type Loaded = {
  readonly target: SubscriptionPartition;
  readonly last: StateDelta;
  readonly move: Move | null;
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
    for (const run of delta.runs) runs.set(run.baseOffset, run);
    const move = delta.move === 'unchanged' ? (before?.move ?? null) : delta.move;
    this.#states.set(key, { target, last: delta, move, runs });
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
