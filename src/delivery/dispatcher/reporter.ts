/** Groups the committed floors and capacities by data partition, and reports their changes. */
import { formatPartitionKey, type PartitionKey } from '../../base/partition-key.js';
import type { LeaderEpoch } from '../../base/units.js';
import type { SubscriptionPartition } from '../dispatcher-calls.js';
import type { SubscriptionId } from '../subscription.js';
import type { PartitionReport, SubscriptionReport } from './ports.js';

/** Null for a deleted subscription. */
export type ReportUpdate = readonly [SubscriptionPartition, SubscriptionReport | null];

type Reported = PartitionKey & { readonly reports: Map<SubscriptionId, SubscriptionReport> };

export class Reporter {
  readonly #leaderEpoch: LeaderEpoch;
  readonly #nextSequence: () => number;
  readonly #partitions = new Map<string, Reported>();

  constructor(leaderEpoch: LeaderEpoch, nextSequence: () => number) {
    this.#leaderEpoch = leaderEpoch;
    this.#nextSequence = nextSequence;
  }

  /** Returns the reports that have changed. */
  update(updates: readonly ReportUpdate[]): PartitionReport[] {
    const changed = new Set<Reported>();
    for (const [target, report] of updates) {
      const { topicId, partition, subscriptionId } = target;
      const key = formatPartitionKey(target);
      const reported = this.#partitions.get(key) ?? { topicId, partition, reports: new Map() };
      this.#partitions.set(key, reported);
      if (report === null) reported.reports.delete(subscriptionId);
      else if (isSame(report, reported.reports.get(subscriptionId))) continue;
      else reported.reports.set(subscriptionId, report);
      changed.add(reported);
    }
    for (const reported of changed) {
      if (reported.reports.size === 0) this.#partitions.delete(formatPartitionKey(reported));
    }
    return Array.from(changed, (reported) => this.#reportOf(reported));
  }

  #reportOf({ topicId, partition, reports }: Reported): PartitionReport {
    const subscriptions = [...reports.values()];
    const sequence = this.#nextSequence();
    return { topicId, partition, leaderEpoch: this.#leaderEpoch, sequence, subscriptions };
  }
}

function isSame(a: SubscriptionReport, b: SubscriptionReport | undefined): boolean {
  return (
    a.floor === b?.floor &&
    a.seenLeaderEpoch === b.seenLeaderEpoch &&
    a.capacity?.endOffset === b.capacity?.endOffset &&
    a.capacity?.count === b.capacity?.count &&
    a.capacity?.bytes === b.capacity?.bytes
  );
}
