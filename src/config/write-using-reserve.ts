/** Writes the small files of a local cluster, which its commands need even on a full disk. */
import { readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { explainFullDisk, RESERVE_FILE } from '../base/full-disk.js';
import { isCausedByNoSpace } from '../base/resource-exhaustion.js';

/**
 * Writes a file in a local cluster's directory. On a full disk, it takes the space from the reserve
 * of a node on that disk.
 * @throws LograftError STORAGE_FULL
 */
export function writeUsingReserve(path: string, text: string): void {
  for (;;) {
    try {
      return writeFileSync(path, text);
    } catch (error) {
      const reserve = isCausedByNoSpace(error) ? findReserve(dirname(path)) : undefined;
      if (reserve === undefined) throw explainFullDisk(error, path);
      rmSync(reserve, { force: true });
    }
  }
}

function findReserve(dataDir: string): string | undefined {
  const { dev } = statSync(dataDir);
  return readdirSync(dataDir)
    .filter((name) => /^node-\d+$/.test(name))
    .map((name) => join(dataDir, name, RESERVE_FILE))
    .find((path) => statSync(path, { throwIfNoEntry: false })?.dev === dev);
}
