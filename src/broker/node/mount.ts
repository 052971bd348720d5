/** Detects mount options that slow a log down. Linux only; runs once at startup. */
import { readFileSync, realpathSync } from 'node:fs';

/**
 * With `discard`, ext4 trims freed blocks before it allows further metadata changes, so deleting
 * segments can block a node for seconds.
 */
export function hasOnlineDiscard(mountinfo: string, path: string): boolean {
  const mounts = mountinfo.split('\n').flatMap((line) => {
    // id parent major:minor root mountPoint options [more …] - type device superOptions
    const [before = '', after = ''] = line.split(' - ');
    const [mountPoint, [type, , options = '']] = [before.split(' ')[4], after.split(' ')];
    return mountPoint === undefined ? [] : [{ mountPoint, type, options: options.split(',') }];
  });
  const isOver = ({ mountPoint }: { readonly mountPoint: string }): boolean =>
    `${path}/`.startsWith(mountPoint === '/' ? '/' : `${mountPoint}/`);
  // The later of two mounts on the same point wins.
  const [mount] = mounts
    .filter(isOver)
    .reverse()
    .sort((a, b) => b.mountPoint.length - a.mountPoint.length);
  return mount?.type === 'ext4' && mount.options.includes('discard');
}

/** A warning about the directory's file system, or null. */
export function mountWarning(directory: string): string | null {
  try {
    const mountinfo = readFileSync('/proc/self/mountinfo', 'utf8');
    if (!hasOnlineDiscard(mountinfo, realpathSync(directory))) return null;
  } catch {
    return null;
  }
  return 'mounted with discard: writes wait while old records are deleted (docs/operations.md)';
}
