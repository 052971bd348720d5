/** The error code and message that every level of a share response has. */
import { LograftError } from '../../../../base/errors.js';
import type { ErrorName } from '../../../../protocol/kafka/errors.js';
import { AccessDenied } from '../../../../service/access/access.js';
import { QueueError } from '../../../../service/queues/queue-error.js';
import { kafkaCode } from '../error-code.js';

export type Status = { readonly errorCode: number; readonly errorMessage: string | null };

export function status(error: ErrorName, errorMessage: string | null = null): Status {
  return { errorCode: kafkaCode(error), errorMessage };
}

export const OK = status('NONE');

/** Translates a rejection of `service.queues`. Admin clients retry COORDINATOR_NOT_AVAILABLE. */
export function statusOf(error: unknown): Status {
  if (!(error instanceof LograftError)) throw error;
  if (error instanceof AccessDenied || error instanceof QueueError)
    return status(error.error, error.message);
  const isInvalid = error.code === 'INVALID_REQUEST';
  return status(isInvalid ? 'INVALID_REQUEST' : 'COORDINATOR_NOT_AVAILABLE', error.message);
}

export function isTransient({ errorCode }: Status): boolean {
  return errorCode === kafkaCode('COORDINATOR_NOT_AVAILABLE');
}
