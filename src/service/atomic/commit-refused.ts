/** The errors that abort a commit before anything has changed. */
import { type ErrorCode, LograftError } from '../../base/errors.js';
import type { AbortCause } from './atomic-types.js';

const CAUSES: Partial<Record<ErrorCode, AbortCause>> = {
  NOT_AUTHORIZED: 'denied',
  NOT_FOUND: 'missing-topic',
  INVALID_REQUEST: 'invalid',
};

/** For the causes that no error code tells apart. */
export class CommitRefused extends LograftError {
  readonly reason: AbortCause;

  constructor(reason: AbortCause, message: string) {
    super('INVALID_REQUEST', message);
    this.reason = reason;
  }
}

export function causeOf(error: LograftError): AbortCause {
  return error instanceof CommitRefused ? error.reason : (CAUSES[error.code] ?? 'unavailable');
}
