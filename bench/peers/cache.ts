/** Where `.ci/run` keeps what it fetched: the peers and clients that npm does not install. */
import { homedir } from 'node:os';
import { join } from 'node:path';

export const CACHE =
  process.env['LOGRAFT_CACHE'] ??
  join(process.env['XDG_CACHE_HOME'] ?? join(homedir(), '.cache'), 'lograft');
