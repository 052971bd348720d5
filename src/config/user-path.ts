/** Resolves paths that no shell has expanded: from cluster.yml, a variable or `--data=~/x`. */
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { join, resolve } from 'node:path';

/** The absolute path, with a leading `~` as the home directory. */
export function resolveUserPath(base: string, path: string): string {
  const literal = resolve(base, path);
  // Version 0.1.0 created a directory named `~`. Its data must still be found.
  if (!/^~(\/|$)/.test(path) || existsSync(literal)) return literal;
  return resolve(join(homedir(), path.slice(1)));
}
