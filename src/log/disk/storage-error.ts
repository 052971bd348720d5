/** Maps errno errors to the storage error codes that higher layers handle. */
import { LograftError } from '../../base/errors.js';
import { isNoDescriptor, isResourceExhausted } from '../../base/resource-exhaustion.js';
import type { Offset } from '../../base/units.js';

export function storageError(error: unknown, what: string): LograftError {
  if (error instanceof LograftError) return error;
  const { message } = error as NodeJS.ErrnoException;
  if (isNoDescriptor(error)) {
    const hint = 'raise the limit of open files (ulimit -n), or lower max.connections';
    return new LograftError('STORAGE_FULL', `${what}: too many open files`, hint, { cause: error });
  }
  if (isResourceExhausted(error)) {
    const hint = 'free space on the disk of the data directory';
    return new LograftError('STORAGE_FULL', `${what}: no space left`, hint, { cause: error });
  }
  const hint = 'check the disk, then restart the node';
  return new LograftError('STORAGE_FAILED', `${what}: ${message}`, hint, { cause: error });
}

/** Like {@link storageError}, but returns errors without a code, such as bugs, unchanged. */
export function asStorageError(error: unknown, what: string): unknown {
  return (error as NodeJS.ErrnoException).code === undefined ? error : storageError(error, what);
}

export function isMissingFile(error: unknown): boolean {
  return (error as NodeJS.ErrnoException).code === 'ENOENT';
}

/** A stored batch is corrupt. Reopening the log with `suspectFrom` verifies it from there. */
export class CorruptLogError extends LograftError {
  readonly offset: Offset;

  constructor(offset: Offset) {
    super(
      'CORRUPT',
      `corrupt record batch at offset ${offset}`,
      'the replica will be repaired from a peer',
    );
    this.offset = offset;
  }
}

/** False after an I/O error. For derived files, whose failure must not fail the caller. */
export function attemptIo(change: () => void): boolean {
  try {
    change();
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === undefined) throw error;
    return false;
  }
}
