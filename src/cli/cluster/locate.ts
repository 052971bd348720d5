/** Resolves `--data`, cluster.yml and `--bootstrap` to a data directory or broker addresses. */
import { existsSync } from 'node:fs';
import { LograftError } from '../../base/errors.js';
import type { NodeId } from '../../base/units.js';
import type { ClusterConfig } from '../../config/config.js';
import { DEFAULT_BASE_PORT } from '../../config/defaults.js';
import { readResolvedConfig, resolvedConfigFile } from '../../config/node-config.js';
import type { NodeAddresses } from '../../broker/admin/node-status.js';
import { stateOf } from '../../broker/node/processes.js';
import { resolveUserPath } from '../../config/user-path.js';
import type { Address } from '../../client/address.js';
import { addresses } from '../options.js';
import {
  type ClusterMembers,
  type ClusterNode,
  type ClusterState,
  liveNodes,
  readCluster,
} from './cluster-file.js';
import { type NodeState, observeAll } from './cluster-status.js';
import { configuredNodes, discoverNodes } from './external-cluster.js';

const ANOTHER_NODE_TIMEOUT_MS = 5_000;

export type LocateOptions = {
  readonly data?: string;
  readonly config?: string;
  readonly bootstrap?: string;
};

export async function dataDirectoryOf(options: LocateOptions): Promise<string> {
  if (options.data !== undefined) return resolveUserPath(process.cwd(), options.data);
  return (await configOf(options)).dataDir;
}

async function configOf(options: LocateOptions): Promise<ClusterConfig> {
  // Loaded lazily: the parser and the schema would double the code that a command loads.
  const { loadClusterConfig } = await import('../../config/config.js');
  return loadClusterConfig({
    cwd: process.cwd(),
    env: process.env,
    file: options.config,
    // Nothing is started, so the listen addresses do not matter.
    isInsecure: true,
  });
}

/** The configuration that the selected cluster runs with, or null if it is not known here. */
export async function clusterConfigOf(options: LocateOptions): Promise<ClusterConfig | null> {
  const resolved = resolvedConfigFile(await dataDirectoryOf(options));
  if (!existsSync(resolved)) return usesConfigFile(options) ? configOf(options) : null;
  try {
    return readResolvedConfig(resolved);
  } catch {
    // A damaged file must not keep `status` or `stop` from working; `start` reports it.
    return null;
  }
}

/** With only --data, a cluster.yml in the working directory may describe another cluster. */
function usesConfigFile({ data, config }: LocateOptions): boolean {
  return data === undefined || config !== undefined;
}

export type LocatedCluster = { readonly dataDir: string; readonly state: ClusterState };

/** An external cluster, which `lograft up` did not start, has no data directory. */
export type FoundCluster =
  | LocatedCluster
  | { readonly dataDir: null; readonly state: ClusterMembers };

/** For commands that manage processes. Throws NOT_RUNNING without a cluster of `lograft up`. */
export async function locateCluster(options: LocateOptions): Promise<LocatedCluster> {
  const found = await readLocation(options);
  if (!Array.isArray(found)) return found;
  throw new LograftError(
    'NOT_RUNNING',
    'this command needs a cluster that `lograft up` started on this machine',
    'start and stop `lograft broker` processes on their own hosts',
  );
}

/** For commands that only send requests to nodes, and so work on an external cluster too. */
export async function findCluster(options: LocateOptions): Promise<FoundCluster> {
  const found = options.bootstrap === undefined ? await readLocation(options) : [];
  if (!Array.isArray(found)) return found;
  return {
    dataDir: null,
    state: { nodes: await discoverNodes(await bootstrapOf(options), found) },
  };
}

/** The cluster of `lograft up`, or else the nodes of an external cluster in cluster.yml. */
async function readLocation(options: LocateOptions): Promise<LocatedCluster | NodeAddresses[]> {
  const dataDir = await dataDirectoryOf(options);
  const state = readCluster(dataDir);
  if (state !== null) return { dataDir, state };
  if (usesConfigFile(options)) {
    const nodes = configuredNodes(await configOf(options), dataDir);
    if (nodes.length > 0) return nodes;
  }
  throw new LograftError(
    'NOT_RUNNING',
    `there is no cluster in ${dataDir}`,
    'start one with `lograft up`, or name its directory with --data',
  );
}

const HOW_TO_START = 'start it with `lograft up`, or one node with `lograft start`';

/** Throws NOT_RUNNING with `hint` if no node is running. */
export function runningNodes(
  { dataDir, state }: LocatedCluster,
  hint = HOW_TO_START,
): ClusterNode[] {
  const nodes = liveNodes(state);
  if (nodes.length > 0) return nodes;
  throw new LograftError('NOT_RUNNING', `no node of the cluster in ${dataDir} is running`, hint);
}

/** Like {@link runningNodes}; of an external cluster, the nodes that respond. */
export async function availableNodes(cluster: FoundCluster): Promise<ClusterNode[]> {
  if (cluster.dataDir !== null) return runningNodes(cluster);
  const observed = await observeAll(cluster.state);
  const nodes = cluster.state.nodes.filter((_, i) => observed[i]?.response !== null);
  if (nodes.length > 0) return nodes;
  throw new LograftError('NOT_RUNNING', 'no node responds at its advertised address');
}

/** Any responding, admitted node but this one. Throws LograftError NOT_RUNNING if there is none. */
export async function anotherNode(cluster: FoundCluster, nodeId: NodeId): Promise<ClusterNode> {
  const observed = await observeAll(cluster.state, ANOTHER_NODE_TIMEOUT_MS);
  const inState = (state: NodeState) =>
    cluster.state.nodes.find(
      ({ id }, i) => id !== nodeId && observed[i]?.response?.state === state,
    );
  const other = inState('running') ?? inState('starting');
  if (other === undefined) throw new LograftError('NOT_RUNNING', 'no other node is running');
  return other;
}

/** Kafka addresses to try. Throws LograftError NOT_RUNNING when the directory holds no cluster. */
export async function bootstrapOf(options: LocateOptions): Promise<Address[]> {
  if (options.bootstrap !== undefined) return addresses(options.bootstrap, DEFAULT_BASE_PORT);
  const found = await readLocation(options);
  if (Array.isArray(found)) return found.map((node) => node.kafka);
  // Try running nodes first, because a paused node costs a timeout.
  const { nodes } = found.state;
  const rank = ({ process: id }: ClusterNode) => Number(id === null || stateOf(id) !== 'running');
  return [...nodes].sort((a, b) => rank(a) - rank(b)).map((node) => node.kafka);
}
