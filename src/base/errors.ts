/**
 * The error type for conditions that callers are expected to handle. `code` is a closed set, which
 * each front end maps to its protocol's errors.
 */

export type ErrorCode =
  | 'CONFIG_INVALID'
  | 'ADDRESS_IN_USE'
  | 'DIRECTORY_LOCKED'
  | 'DIRECTORY_FOREIGN'
  | 'STORAGE_FAILED'
  | 'STORAGE_FULL'
  | 'CORRUPT'
  | 'NOT_LEADER'
  | 'NOT_CONTROLLER'
  | 'TIMED_OUT'
  | 'CLOSED'
  | 'INVALID_REQUEST'
  | 'NATIVE_MISSING'
  | 'NOT_RUNNING'
  | 'ALREADY_RUNNING'
  | 'NOT_FOUND'
  | 'NOT_AUTHORIZED'
  | 'USAGE'
  | 'PROMISE_BROKEN';

export class LograftError extends Error {
  override readonly name = 'LograftError';
  readonly code: ErrorCode;
  /** What the reader can do about it; one sentence. */
  readonly hint: string | undefined;

  constructor(code: ErrorCode, message: string, hint?: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
    this.hint = hint;
  }
}
