/**
 * What the system says of the file system under a directory, as far as it slows a log down. Linux
 * only; main thread, at the start.
 */
import { readFileSync, realpathSync } from 'node:fs';

/**
 * ext4 with `discard` tells the device of every freed block before it takes changes of names again:
 * a node that deletes gigabytes of old segments stood still for up to 3.5 s (docs/operations.md).
 */
export function discardsAtOnce(mountinfo: string, path: string): boolean {
  const mounts = mountinfo.split('\n').flatMap((line) => {
    // id parent major:minor root mountPoint options [more …] - type device superOptions
    const [before = '', after = ''] = line.split(' - ');
    const [mountPoint, [type, , options = '']] = [before.split(' ')[4], after.split(' ')];
    return mountPoint === undefined ? [] : [{ mountPoint, type, options: options.split(',') }];
  });
  const isOver = ({ mountPoint }: { readonly mountPoint: string }): boolean =>
    `${path}/`.startsWith(mountPoint === '/' ? '/' : `${mountPoint}/`);
  // Of two mounts on one point the later one counts.
  const [mount] = mounts
    .filter(isOver)
    .reverse()
    .sort((a, b) => b.mountPoint.length - a.mountPoint.length);
  return mount?.type === 'ext4' && mount.options.includes('discard');
}

/** Something worth a line of the node's log about where its data lies, or null. */
export function mountAdvice(directory: string): string | null {
  try {
    const mountinfo = readFileSync('/proc/self/mountinfo', 'utf8');
    if (!discardsAtOnce(mountinfo, realpathSync(directory))) return null;
  } catch {
    return null;
  }
  return 'mounted with discard: writes wait while old records are deleted (docs/operations.md)';
}
