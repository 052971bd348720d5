/** Decides up to where a queue's partition may be trimmed. Throws storage errors. */
import type { Offset, WallMs } from '../../base/units.js';
import type { PartitionLog } from '../../log/partition-log.js';
import type { PartitionReport } from '../dispatcher/ports.js';
import type { TopicBounds } from './topic-bounds.js';

/**
 * The end of what every subscription has settled. The report and this node's image may each know a
 * subscription that the other lacks, and both count. Null while that end is unknown.
 */
export function settledEnd(
  log: Pick<PartitionLog, 'epochEnd'>,
  { subscriptions }: Pick<TopicBounds, 'subscriptions'>,
  report: Pick<PartitionReport, 'subscriptions'>,
): Offset | null {
  const reported = new Set(report.subscriptions.map(({ subscriptionId }) => subscriptionId));
  if (subscriptions.length === 0 || subscriptions.some(({ id }) => !reported.has(id))) return null;
  return report.subscriptions.reduce((lowest, { floor, seenLeaderEpoch }) => {
    // If a `cached` log has lost its tail, later epochs hold new messages at settled offsets.
    if (seenLeaderEpoch < 0) return Math.min(lowest, floor);
    const { epoch, endOffset } = log.epochEnd(seenLeaderEpoch);
    // Without that epoch, only the dispatcher can tell where the logs diverge.
    return Math.min(lowest, floor, epoch === seenLeaderEpoch ? endOffset : 0);
  }, Infinity);
}

/** The first settled message that is kept for rewinding or deduplication, else `settled`. */
export function firstKept(
  log: Pick<PartitionLog, 'offsetForTimestamp'>,
  { retentionMs, subscriptions }: Pick<TopicBounds, 'retentionMs' | 'subscriptions'>,
  { settled, highWatermark }: { readonly settled: Offset; readonly highWatermark: Offset },
  nowMs: WallMs,
): Offset {
  const windowMs = Math.max(...subscriptions.map(({ policy }) => policy.deduplicationWindowMs));
  let keepFromMs = retentionMs > 0 ? nowMs - retentionMs : Infinity;
  if (windowMs > 0) {
    // A waiting duplicate is recognized by its original, however long it waits.
    const waitingMs = log.offsetForTimestamp(0, highWatermark, settled)?.timestamp ?? nowMs;
    keepFromMs = Math.min(keepFromMs, Math.min(waitingMs, nowMs) - windowMs);
  }
  if (keepFromMs === Infinity) return settled;
  const kept = log.offsetForTimestamp(Math.max(0, keepFromMs), highWatermark);
  return Math.min(kept?.offset ?? settled, settled);
}
