/** The error of a refused queue operation. */
import { LograftError } from '../../base/errors.js';
import type { ControlError, Outcome, Refusal } from '../../control/operations.js';

const MISSING: readonly ControlError[] = [
  'UNKNOWN_TOPIC_OR_PARTITION',
  'UNKNOWN_TOPIC_ID',
  'RESOURCE_NOT_FOUND',
];

export class QueueError extends LograftError {
  /** Kafka's name for the error. */
  readonly error: ControlError;

  constructor({ error, message }: Refusal) {
    const other = error.endsWith('_AUTHORIZATION_FAILED') ? 'NOT_AUTHORIZED' : 'INVALID_REQUEST';
    super(MISSING.includes(error) ? 'NOT_FOUND' : other, message ?? error);
    this.error = error;
  }
}

export function throwIfRefused({ error, message }: Outcome): void {
  if (error !== null) throw new QueueError({ error, message });
}
