/** The error for a start that fails on a full disk, and the name of the reserve. Pure. */
import { LograftError } from './errors.js';
import { isCausedByNoSpace } from './resource-exhaustion.js';

/** In a node's directory. It holds no data, and may be deleted at any time. */
export const RESERVE_FILE = '.reserve';

export const FULL_DISK_HINT =
  "free space on that disk or enlarge it, then try again; keep the node's wal and topic folders";

/** Names the file, or else `directory`, if a full disk caused the error. Others are unchanged. */
export function explainFullDisk<E>(error: E, directory: string): E | LograftError {
  if (!isCausedByNoSpace(error)) return error;
  const message = `cannot write ${pathOf(error) ?? directory}: the disk is full`;
  return new LograftError('STORAGE_FULL', message, FULL_DISK_HINT, { cause: error });
}

function pathOf(error: unknown): string | undefined {
  if (!(error instanceof Error)) return undefined;
  return (error as NodeJS.ErrnoException).path ?? pathOf(error.cause);
}
