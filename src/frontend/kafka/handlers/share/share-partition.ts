/**
 * One partition of a share session: its leases, and whether asking for more is worthwhile. A
 * drained partition has a watch at the dispatcher. The watch leases nothing and outlives a
 * ShareFetch, so the polls of an idle member cause no calls.
 */
import type { PartitionKey } from '../../../../base/partition-key.js';
import type { LeaseRun } from '../../../../delivery/dispatcher-calls.js';
import type { Subscription } from '../../../../delivery/subscription.js';
import type { PartitionLeases } from '../../../../service/delivery/partition-leases.js';
import { RETURNED } from '../../../../service/delivery/undelivered.js';
import type { ShardService } from '../../../../service/service.js';

const WATCH = { countMax: 0, bytesMax: 0, leaseMs: null, waitMs: 20_000 };

export class SharePartition {
  readonly key: PartitionKey;
  /** No longer fetched. It stays in the session while it has leases. */
  isForgotten = false;
  /** `backlog`: the last lease left messages behind. */
  supply: 'drained' | 'some' | 'backlog' = 'some';
  /** Leased but not yet in a response, in offset order. */
  unsent: LeaseRun[] = [];
  /** Null until the subscription exists. */
  leases: PartitionLeases | null = null;
  leaseMs = 0;
  #subscriptionId = -1;

  constructor(key: PartitionKey) {
    this.key = key;
  }

  /** Starts over if the subscription has been replaced. */
  bind(context: ShardService, subscription: Subscription): void {
    this.leaseMs = subscription.policy.leaseMs;
    if (subscription.id === this.#subscriptionId) return;
    this.leases?.close();
    this.leases = context.delivery.leases(subscription, this.key.partition);
    this.#subscriptionId = subscription.id;
    this.supply = 'some';
    this.unsent = [];
  }

  /** Fills `unsent`, which must be empty. A failure counts as finding nothing. */
  lease(countMax: number, bytesMax: number, done: () => void): void {
    const leases = this.leases as PartitionLeases;
    leases.lease({ countMax, bytesMax, leaseMs: this.leaseMs, waitMs: 0 }, (result) => {
      if (leases !== this.leases) return done();
      this.supply = typeof result !== 'string' && result.hasMore ? 'backlog' : 'drained';
      if (typeof result !== 'string')
        this.unsent = [...result.runs].sort((a, b) => a.baseOffset - b.baseOffset);
      if (this.isForgotten) this.releaseUnsent();
      done();
    });
  }

  /** After a failure, the next ShareFetch watches again. */
  maybeWatch(wake: () => void): void {
    const { leases } = this;
    if (this.supply !== 'drained' || leases === null || leases.isLeasing) return;
    leases.lease(WATCH, (result) => {
      if (typeof result === 'string' || leases !== this.leases) return;
      if (result.hasMore) this.supply = 'some';
      wake();
    });
  }

  dropExpired(): void {
    this.unsent = this.unsent.filter(({ baseOffset }) => this.leases?.holds(baseOffset));
  }

  releaseUnsent(): void {
    for (const run of this.unsent.splice(0))
      this.leases?.settle(run.baseOffset, run.count, RETURNED);
  }
}
