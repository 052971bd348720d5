/** The values that front ends exchange with `service.delivery`. */
import type { Offset, WallMs } from '../../base/units.js';
import type { SettleOutcome } from '../../delivery/dispatcher-calls.js';
import type { LogRecord } from '../../records/records.js';

export type DeliveryFailure = 'NOT_AUTHORIZED' | 'UNKNOWN_SUBSCRIPTION' | 'UNAVAILABLE';

/** After `UNAVAILABLE` the disposition may have been applied. */
export type SettleResult = SettleOutcome | DeliveryFailure;

export type Delivery = {
  readonly partition: number;
  /** Keeps its whole batch in memory. */
  readonly record: LogRecord;
  readonly attempt: number;
  readonly generation: number;
  readonly deadlineMs: WallMs | null;
};

export type LeaseId = {
  readonly partition: number;
  readonly offset: Offset;
  readonly attempt: number;
  readonly generation: number;
};

/** `fenced` includes a node that has lost contact with the controller. */
export type CloseReason = 'deleted' | 'not-authorized' | 'fenced' | 'selector-failed';

export function leaseIdOf({ partition, record, attempt, generation }: Delivery): LeaseId {
  return { partition, offset: record.offset, attempt, generation };
}
