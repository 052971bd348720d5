/**
 * Keeps files out of the page cache while something reads them. Python has the one system call that
 * Node lacks, and is there wherever the addon was built.
 */
import { spawn, spawnSync } from 'node:child_process';

const PYTHON = 'python3';
const SCRIPT = `
import os, select, sys
files = [os.open(path, os.O_RDONLY) for path in sys.argv[1:]]
while True:
    for file in files:
        os.posix_fadvise(file, 0, 0, os.POSIX_FADV_DONTNEED)
    if select.select([sys.stdin], [], [], 0.2)[0]:
        break
`;

/** Why this machine cannot do it; null when it can. */
export function missingColdFiles(): string | null {
  return spawnSync(PYTHON, ['--version']).status === 0 ? null : `${PYTHON} is not installed`;
}

/** Returns what ends it. Pages that are not on the disk yet stay: sync before. */
export function keepCold(paths: readonly string[]): () => Promise<void> {
  const child = spawn(PYTHON, ['-c', SCRIPT, ...paths], { stdio: ['pipe', 2, 2] });
  const ended = new Promise<void>((resolve, reject) => {
    child.once('error', reject);
    child.once('exit', (status) => {
      if (status === 0) resolve();
      else reject(new Error(`${PYTHON} could not drop pages: exit ${status}`));
    });
  });
  return () => {
    child.stdin?.end();
    return ended;
  };
}
