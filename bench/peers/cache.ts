/** Where `.ci/run` keeps what it fetched: the peers and clients that npm does not install. */
import { spawnSync } from 'node:child_process';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

export const CACHE =
  process.env['LOGRAFT_CACHE'] ??
  join(process.env['XDG_CACHE_HOME'] ?? join(homedir(), '.cache'), 'lograft');

/** Runs `.ci/fetch-NAME`, which builds the peer into the cache once. */
export async function fetchPeer(name: string, ...args: readonly string[]): Promise<void> {
  const script = fileURLToPath(new URL(`../../../.ci/fetch-${name}`, import.meta.url));
  const { status } = spawnSync(script, [join(CACHE, name), ...args], { stdio: ['ignore', 2, 2] });
  if (status !== 0) throw new Error('It could not be built (see above).');
}
