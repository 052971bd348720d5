/** The leases that one consumer holds in one partition, as far as its own node knows. Pure. */
import type { Offset, WallMs } from '../../base/units.js';
import type { LeaseRun } from '../../delivery/dispatcher-calls.js';
import { mergeRuns } from './lease-runs.js';

/** Shared by the messages of a run. */
type Lease = { readonly attempt: number; readonly generation: number; readonly untilMs: WallMs };

export class HeldLeases {
  readonly #leases = new Map<Offset, Lease>();
  /** No lease expires before this. */
  #earliestMs = Infinity;

  get size(): number {
    return this.#leases.size;
  }

  /** An attempt or generation that is omitted matches any. */
  has(offset: Offset, attempt?: number, generation?: number): boolean {
    const lease = this.#leases.get(offset);
    if (lease === undefined || (attempt !== undefined && attempt !== lease.attempt)) return false;
    return generation === undefined || generation === lease.generation;
  }

  /** Null unless every offset is held. */
  runsAt(baseOffset: Offset, count: number): LeaseRun[] | null {
    const runs: LeaseRun[] = [];
    const endOffset = baseOffset + count;
    for (let offset = baseOffset; offset < endOffset; ) {
      const lease = this.#leases.get(offset);
      if (lease === undefined) return null;
      const start = offset++;
      while (offset < endOffset && this.#leases.get(offset) === lease) offset++;
      runs.push(runOf(start, lease, offset - start));
    }
    return runs.length === 1 ? runs : mergeRuns(runs);
  }

  runs(): LeaseRun[] {
    return mergeRuns(Array.from(this.#leases, ([offset, lease]) => runOf(offset, lease)));
  }

  /** Returns the leases that it replaces. */
  set({ baseOffset, count, attempt, generation }: LeaseRun, untilMs: WallMs): LeaseRun[] {
    const lease = { attempt, generation, untilMs };
    const replaced: LeaseRun[] = [];
    for (let offset = baseOffset; offset < baseOffset + count; offset++) {
      const old = this.#leases.get(offset);
      if (old !== undefined) replaced.push(runOf(offset, old));
      this.#leases.set(offset, lease);
    }
    this.#earliestMs = Math.min(this.#earliestMs, untilMs);
    return replaced;
  }

  delete({ baseOffset, count }: LeaseRun): void {
    for (let i = 0; i < count; i++) this.#leases.delete(baseOffset + i);
  }

  /** Removes and returns the expired leases. */
  expire(nowMs: WallMs): LeaseRun[] {
    const expired: LeaseRun[] = [];
    if (nowMs < this.#earliestMs) return expired;
    this.#earliestMs = Infinity;
    for (const [offset, lease] of this.#leases) {
      if (lease.untilMs <= nowMs) expired.push(runOf(offset, lease));
      else this.#earliestMs = Math.min(this.#earliestMs, lease.untilMs);
    }
    for (const run of expired) this.delete(run);
    return expired;
  }

  clear(): void {
    this.#leases.clear();
  }
}

function runOf(baseOffset: Offset, { attempt, generation }: Lease, count = 1): LeaseRun {
  return { baseOffset, count, attempt, generation };
}
