/**
 * The subscription partitions of one dispatcher that have thrown. The first exception reloads the
 * dispatcher. A second one also suspends its subscription, so that the others are not interrupted
 * again. A suspended subscription keeps its state, and is tried again after a growing delay. Pure.
 */
import type { MonotonicMs } from '../../base/units.js';
import type { SubscriptionPartition } from '../dispatcher-calls.js';
import { formatTarget } from './loaded-states.js';

const SUSPENSION_MS_MIN = 60_000;
const SUSPENSION_MS_MAX = 30 * 60_000;
/** A subscription that has been served for this long starts with a clean record. */
const RECOVERED_MS = 10 * 60_000;

export type Suspension = {
  readonly target: SubscriptionPartition;
  readonly name: string;
  readonly reason: string;
};

type Entry = Suspension & {
  /** 0 after the first exception. */
  readonly lengthMs: number;
  readonly untilMs: MonotonicMs;
  isSuspended: boolean;
};

export class Suspensions {
  readonly #entries = new Map<string, Entry>();

  get all(): Suspension[] {
    return [...this.#entries.values()].filter(({ isSuspended }) => isSuspended);
  }

  has(target: SubscriptionPartition): boolean {
    return this.#entries.get(formatTarget(target))?.isSuspended === true;
  }

  /** Returns true if this exception suspends the subscription. */
  recordFailure(failure: Suspension, nowMs: MonotonicMs): boolean {
    const key = formatTarget(failure.target);
    const last = this.#entries.get(key);
    const doubledMs = Math.max(SUSPENSION_MS_MIN, 2 * (last?.lengthMs ?? 0));
    const lengthMs = last === undefined ? 0 : Math.min(doubledMs, SUSPENSION_MS_MAX);
    const isSuspended = lengthMs > 0;
    this.#entries.set(key, { ...failure, lengthMs, untilMs: nowMs + lengthMs, isSuspended });
    return isSuspended;
  }

  delete(target: SubscriptionPartition): void {
    this.#entries.delete(formatTarget(target));
  }

  /** Returns the subscription partitions whose suspension has ended. */
  expire(nowMs: MonotonicMs): SubscriptionPartition[] {
    const resumed: SubscriptionPartition[] = [];
    for (const [key, entry] of this.#entries) {
      if (nowMs < entry.untilMs) continue;
      if (entry.isSuspended) resumed.push(entry.target);
      entry.isSuspended = false;
      if (nowMs >= entry.untilMs + RECOVERED_MS) this.#entries.delete(key);
    }
    return resumed;
  }
}
