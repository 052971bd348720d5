/** An error that is sent to the client, after which its connection closes. */
import { LograftError } from '../../base/errors.js';

export class NsqError extends Error {
  readonly code: `E_${string}`;

  constructor(code: `E_${string}`, message = '') {
    super(message);
    this.code = code;
  }
}

export function invalid(message: string): NsqError {
  return new NsqError('E_INVALID', message);
}

/** Translates an error of the service layer. Rethrows any other, which is a bug. */
export function commandFailure(command: string, error: unknown): NsqError {
  if (error instanceof NsqError) return error;
  if (!(error instanceof LograftError)) throw error;
  return error.code === 'NOT_AUTHORIZED'
    ? new NsqError('E_UNAUTHORIZED', `AUTH failed for ${command}: ${error.message}`)
    : new NsqError(`E_${command}_FAILED`, `${command} failed ${error.message}`);
}
