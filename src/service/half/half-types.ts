/** The arguments, results and errors of `service.halfMessages`. */
import { LograftError } from '../../base/errors.js';
import type { CheckPolicy, HalfCheck, HalfRefusal } from '../../delivery/half/half-calls.js';
import type { RecordInput } from '../../records/batch.js';
import type { LogRecord } from '../../records/records.js';

/** The producer chooses the id, so that it can repeat a request and answer a check. */
export type HalfRef = { readonly group: string; readonly id: string };

export type NewHalfMessage = {
  readonly topic: string;
  /** Null: the key decides. */
  readonly partition: number | null;
  /** Its timestamp will be the time of publishing. */
  readonly record: Omit<RecordInput, 'timestamp'>;
  readonly policy: { readonly [Name in keyof CheckPolicy]?: number | undefined };
};

export type CheckOptions = {
  readonly countMax: number;
  readonly waitMs: number;
  readonly signal?: AbortSignal | undefined;
};

export type Check = Omit<HalfCheck, 'body'> & { readonly record: LogRecord };

export type HalfErrorReason = HalfRefusal | 'unknown-topic' | 'too-large';

export class HalfMessageError extends LograftError {
  readonly reason: HalfErrorReason;

  constructor(reason: HalfErrorReason, message: string) {
    super(reason.startsWith('unknown') ? 'NOT_FOUND' : 'INVALID_REQUEST', message);
    this.reason = reason;
  }
}
