/**
 * Takes messages through the Mover, one plan at a time. They stay in the table while a plan is
 * made, and the plan is discarded if any of them has changed by then.
 */
import type { Offset } from '../../base/units.js';
import type { MoveItem, MoveResult, PlannedMove } from '../moves/mover-port.js';
import type { SubscriptionHost } from './subscription-host.js';
import type { Move, SubscriptionState } from './subscription-state.js';
import { countOf, endOf, rangesOf, type TrackedRun } from './tracked-run.js';

export type MoveBatch = {
  readonly items: readonly MoveItem[];
  /** The state that the messages are in. */
  readonly state: 'dead-lettering' | 'available';
  /** The refused messages are still tracked. */
  done(movedCount: number, refused: PlannedMove['refused']): void;
};

/** Is asked again only after its last batch is done. */
export type MoveSupplier = { nextBatch(): MoveBatch | null };

export class MoveRunner {
  readonly #state: SubscriptionState;
  readonly #host: SubscriptionHost;
  readonly #suppliers: MoveSupplier[];
  #isBusy = false;
  #isClosed = false;
  #cancel: (() => void) | null = null;

  constructor(state: SubscriptionState, host: SubscriptionHost, suppliers: MoveSupplier[]) {
    this.#state = state;
    this.#host = host;
    this.#suppliers = suppliers;
  }

  step(): void {
    if (this.#isBusy) return;
    if (this.#state.move !== null) return this.#execute(this.#state.move, null, []);
    for (const [index, supplier] of this.#suppliers.entries()) {
      const batch = supplier.nextBatch();
      if (batch === null) continue;
      this.#suppliers.push(...this.#suppliers.splice(index, 1));
      return this.#plan(batch);
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#cancel?.();
  }

  #plan(batch: MoveBatch): void {
    const state = this.#state;
    const { generation } = state;
    const unchanged = (offsets: readonly Offset[]): TrackedRun[] =>
      rangesOf(offsets)
        .flatMap((range) => state.table.within(range))
        .filter(({ status }) => status.state === batch.state && state.generation === generation);
    this.#isBusy = true;
    this.#cancel = this.#host.mover.plan(this.#host.key, batch.items, (planned) => {
      this.#becomeIdle();
      for (const part of unchanged(planned.gone)) state.drop(part, 'unmovable');
      const { plan, offsets, refused } = planned;
      const runs = unchanged(offsets);
      if (plan === null || countOf(runs) < offsets.length) return batch.done(0, refused);
      for (const part of runs) state.table.remove(part);
      state.move = { plan, runs, resetFrom: null };
      this.#execute(state.move, batch, refused);
    });
  }

  /** A move that was loaded has no batch. */
  #execute({ plan }: Move, batch: MoveBatch | null, refused: PlannedMove['refused']): void {
    this.#isBusy = true;
    this.#host.afterCommit(() => {
      if (this.#isClosed) return;
      this.#cancel = this.#host.mover.execute(plan, (result) => {
        this.#becomeIdle();
        const movedCount = this.#complete(result);
        const reason = 'the target topic was deleted';
        const returned = result.returned.map((offset) => ({ offset, reason }));
        batch?.done(movedCount, [...refused, ...returned]);
        // The next plan of any subscription may reuse the producer id.
        this.#host.writeNow();
      });
    });
  }

  #complete({ gone, returned }: MoveResult): number {
    const state = this.#state;
    const { runs, resetFrom } = state.move as Move;
    // A seek has made them pending again, or the log has lost them.
    state.ledger.bypassed += returned.filter((at) => at >= (resetFrom ?? Infinity)).length;
    for (const run of runs) {
      const end = Math.min(endOf(run), resetFrom ?? Infinity);
      for (const range of rangesOf(returned.filter((at) => run.baseOffset <= at && at < end))) {
        state.enqueue(run, run.status, range.baseOffset, endOf(range));
      }
    }
    const movedCount = countOf(runs) - gone.length - returned.length;
    state.totals[runs[0]?.status.state === 'available' ? 'acked' : 'deadLettered'] += movedCount;
    state.totals.dropped += gone.length;
    traceMove(state, gone, returned);
    state.move = null;
    state.version += 1;
    return movedCount;
  }

  #becomeIdle(): void {
    this.#isBusy = false;
    this.#cancel = null;
    this.#host.wake();
  }
}

function traceMove(
  { trace, move }: SubscriptionState,
  gone: readonly Offset[],
  returned: readonly Offset[],
): void {
  if (trace === null || move === null) return;
  const unmoved = new Set([...gone, ...returned]);
  for (const { baseOffset, count, status } of move.runs) {
    const offsets = Array.from({ length: count }, (_, i) => baseOffset + i);
    const reason = status.state === 'dead-lettering' ? status.reason : undefined;
    for (const range of rangesOf(offsets.filter((offset) => !unmoved.has(offset)))) {
      trace.add(
        reason ? 'dead-lettered' : 'redriven',
        { ...range, status },
        { reason, plan: move.plan },
      );
    }
  }
  for (const range of rangesOf(gone)) trace.add('dropped', range, { reason: 'unmovable' });
}
