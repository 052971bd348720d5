/**
 * Classifies resource exhaustion: no disk space or no file descriptor. The failed operation had no
 * effect and can be retried. All other disk errors are fatal. Pure.
 */

const NO_SPACE: ReadonlySet<unknown> = new Set(['ENOSPC', 'EDQUOT']);
const NO_DESCRIPTOR: ReadonlySet<unknown> = new Set(['EMFILE', 'ENFILE']);

export function isNoDescriptor(error: unknown): boolean {
  return NO_DESCRIPTOR.has(codeOf(error));
}

export function isResourceExhausted(error: unknown): boolean {
  return NO_SPACE.has(codeOf(error)) || isNoDescriptor(error);
}

/** Whether a full disk is the root cause of a failure. */
export function isCausedByNoSpace(error: unknown): boolean {
  if (NO_SPACE.has(codeOf(error))) return true;
  return error instanceof Error && isCausedByNoSpace(error.cause);
}

function codeOf(error: unknown): unknown {
  return (error as { code?: unknown } | null)?.code;
}
