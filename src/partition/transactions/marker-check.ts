/**
 * Decides whether the leader appends a transaction marker. A retried or delayed marker must never
 * end a later transaction of its producer. Pure.
 *
 * With transaction version 2, the epoch tells transactions apart (KIP-890, KIP-1228). Older clients
 * keep their epoch, so their markers are told apart by the time of the coordinator's decision.
 */
import type { TransactionMarker } from '../access.js';
import type { ProducerEntry, ProducerVerdict } from '../producers/producer-state.js';

export function checkMarker(
  marker: TransactionMarker,
  entry: ProducerEntry | undefined,
): ProducerVerdict {
  if (entry === undefined) return 'append';
  const { producerEpoch, coordinatorEpoch, isEpochBumped, decidedAtMs } = marker;
  const { lastMarker: last } = entry;
  if (producerEpoch < entry.producerEpoch) return 'INVALID_PRODUCER_EPOCH';
  const isEpochUsed = producerEpoch === entry.producerEpoch && entry.batches.length > 0;
  if (isEpochBumped && isEpochUsed) return 'INVALID_PRODUCER_EPOCH';
  if (last === undefined) return 'append';
  if (coordinatorEpoch < last.coordinatorEpoch) return 'TRANSACTION_COORDINATOR_FENCED';
  // A new coordinator's marker is always appended, to fence the old coordinator.
  if (coordinatorEpoch > last.coordinatorEpoch || producerEpoch > last.producerEpoch) {
    return 'append';
  }
  const isRetry = isEpochBumped || (decidedAtMs !== undefined && decidedAtMs <= last.decidedAtMs);
  return isRetry ? { duplicate: last.offset, lastOffset: last.offset } : 'append';
}
