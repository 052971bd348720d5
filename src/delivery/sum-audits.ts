/** Adds up the audits of a subscription's partitions, and checks that they balance. Pure. */
import { summarizeLatency } from './ack-latency.js';
import type { Audit } from './audit-types.js';
import type { PartitionAudit } from './dispatcher-calls.js';
import { sumStats } from './sum-stats.js';

export function sumAudits(partitions: readonly PartitionAudit[]): Audit {
  const sum = (valueIn: (audit: PartitionAudit) => number): number =>
    partitions.reduce((total, audit) => total + valueIn(audit), 0);
  const { totals, available, scheduled, leased, retrying, deadLettering } = sumStats(partitions);
  const { delivered, redelivered, ...settled } = totals;
  const outcomes = {
    ...settled,
    skipped: sum((audit) => audit.skipped),
    bypassed: sum((audit) => audit.bypassed),
    truncated: sum((audit) => audit.truncated),
  };
  const pending = { available, scheduled, leased, retrying, deadLettering };
  const stored = sum((audit) => audit.stored);
  const replayed = sum((audit) => audit.replayed);
  const counts = [...Object.values(outcomes), ...Object.values(pending)];
  return {
    stored,
    replayed,
    outcomes,
    pending,
    unaccounted: counts.reduce((left, count) => left - count, stored + replayed),
    delivered,
    redelivered,
    deletedUnread: sum((audit) => audit.deletedUnread),
    latency: summarizeLatency(partitions.map(({ latency }) => latency)),
  };
}
