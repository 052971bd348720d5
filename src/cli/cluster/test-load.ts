/**
 * The test load of a local cluster: at most one `lograft bench produce` process, recorded in
 * cluster.json so that any node and `lograft down` can stop it. It outlives its parent node.
 */
import { closeSync, openSync } from 'node:fs';
import { join } from 'node:path';
import { LograftError } from '../../base/errors.js';
import { stateOf } from '../../broker/node/processes.js';
import { batchBytesOf } from '../../loadgen/requests.js';
import type { LoadOptions, LocalState } from '../../service/cluster/cluster-types.js';
import { type ClusterState, type TestLoad, updateCluster } from './cluster-file.js';
import { stopProcesses } from './shutdown.js';
import { fatalErrorIn, spawnCommand } from './spawn.js';

const RECORD_BYTES = 1_024;
/** At much higher rates the generator busy-polls. */
const REQUESTS_PER_SECOND = 100;
/** Time to delete the temporary topic. */
const STOP_GRACE_MS = 2_000;

/** Throws ALREADY_RUNNING. */
export async function startLoad(
  dataDir: string,
  known: ClusterState,
  options: LoadOptions,
): Promise<void> {
  await updateCluster(dataDir, (before) => {
    const state = before ?? known;
    if (runningLoad(state) !== null) {
      throw new LograftError('ALREADY_RUNNING', 'a test load is already running');
    }
    const log = openSync(logPathOf(dataDir), 'w');
    try {
      const spawned = spawnCommand(benchArguments(dataDir, options), ['ignore', log, log], null);
      spawned.child.unref();
      return { ...state, load: { ...options, process: spawned.process, startedAtMs: Date.now() } };
    } finally {
      closeSync(log);
    }
  });
}

export async function stopLoad(state: ClusterState): Promise<void> {
  const load = runningLoad(state);
  if (load !== null) await stopProcesses([load.process], STOP_GRACE_MS);
}

export function loadStateOf(dataDir: string, state: ClusterState): Omit<LocalState, 'nodes'> {
  const running = runningLoad(state);
  if (running === null) {
    const loadError = state.load === undefined ? null : fatalErrorIn(logPathOf(dataDir), 0);
    return { load: null, loadError };
  }
  const { process: _, ...load } = running;
  return { load, loadError: null };
}

function runningLoad({ load }: ClusterState): TestLoad | null {
  return load === undefined || stateOf(load.process) === 'gone' ? null : load;
}

function benchArguments(dataDir: string, { recordsPerSecond, seconds }: LoadOptions): string[] {
  const recordsPerRequest = Math.ceil(recordsPerSecond / REQUESTS_PER_SECOND);
  const flags = {
    data: dataDir,
    rate: recordsPerSecond,
    seconds,
    warmup: 0,
    'record-bytes': RECORD_BYTES,
    'batch-bytes': batchBytesOf(recordsPerRequest, RECORD_BYTES),
  };
  return [
    'bench',
    'produce',
    ...Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`),
  ];
}

function logPathOf(dataDir: string): string {
  return join(dataDir, 'load.log');
}
