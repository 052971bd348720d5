/** Maps the log's errors to the partition errors that clients see. Pure. */
import { LograftError } from '../base/errors.js';
import type { PartitionError } from './access.js';

/** Rethrows any error that the log does not raise, because that is a bug. */
export function appendErrorOf(error: LograftError): PartitionError {
  const { code } = error;
  if (code === 'CORRUPT') return 'STORAGE_FAILED';
  if (code === 'NOT_LEADER' || code === 'STORAGE_FULL' || code === 'STORAGE_FAILED') return code;
  throw error;
}

/** An I/O error or corrupt batch fails only the request that read it. */
export function readErrorOf(error: unknown): PartitionError {
  if (!(error instanceof LograftError)) throw error;
  return error.code === 'STORAGE_FULL' ? 'STORAGE_FULL' : 'STORAGE_FAILED';
}
