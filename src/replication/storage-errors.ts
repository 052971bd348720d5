/**
 * Classifies disk errors. Resource exhaustion is transient, and anything else stops the replica.
 */
import { LograftError } from '../base/errors.js';
import { isResourceExhausted } from '../base/resource-exhaustion.js';

/** Whether the system or the log has run out of disk space or file descriptors. */
export function isDiskFull(error: unknown): boolean {
  return (
    isResourceExhausted(error) || (error as { code?: unknown } | null)?.code === 'STORAGE_FULL'
  );
}

/** Wraps any other disk error. */
export function storageFailure(cause: unknown): LograftError {
  if (cause instanceof LograftError) return cause;
  const reason = cause instanceof Error ? cause.message : String(cause);
  return new LograftError('STORAGE_FAILED', reason, 'check the disk, then restart the node', {
    cause,
  });
}
