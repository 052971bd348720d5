/**
 * Combines the options of `up` with those of the data directory's previous launch. An existing
 * cluster can only be restarted with the same nodes.
 */
import { existsSync } from 'node:fs';
import { LograftError } from '../../base/errors.js';
import { type ClusterConfig, type LoadOptions, loadClusterConfig } from '../../config/config.js';
import { resolveUserPath } from '../../config/user-path.js';
import { clusterIdOnDisk } from './disk-topics.js';
import { type ClusterNode, type ClusterState, type Launch, readCluster } from './cluster-file.js';
import { advertisedAddresses } from '../../config/node.js';

export type LaunchOptions = {
  readonly config?: string;
  readonly data?: string;
  readonly nodes?: number;
  readonly basePort?: number;
  readonly set?: readonly string[];
  readonly insecure?: boolean;
};

export type LaunchPlan = {
  readonly dataDir: string;
  readonly config: ClusterConfig;
  readonly launch: Launch;
  readonly warnings: readonly string[];
};

export function loadOptionsOf(options: LaunchOptions): LoadOptions {
  return {
    cwd: process.cwd(),
    env: process.env,
    file: options.config,
    sets: options.set,
    dataDir: options.data,
    nodeCount: options.nodes,
    basePort: options.basePort,
    isInsecure: options.insecure,
  };
}

/** Throws LograftError CONFIG_INVALID, also when the options do not fit the directory. */
export function planLaunch(options: LaunchOptions): LaunchPlan {
  const given = loadOptionsOf(options);
  const dataDir =
    options.data === undefined
      ? loadClusterConfig(given).dataDir
      : resolveUserPath(process.cwd(), options.data);
  const before = readCluster(dataDir);
  const load = before === null ? given : continued(given, before.launch);
  const warnings: string[] = [];
  const config = loadClusterConfig({ ...load, dataDir, warn: (text) => warnings.push(text) });
  if (before !== null) refuseOtherNodes(dataDir, before, config);
  const launch: Launch = {
    configFile: config.configFile,
    nodeCount: load.nodeCount ?? null,
    basePort: load.basePort ?? null,
    isInsecure: load.isInsecure ?? false,
  };
  return { dataDir, config, launch, warnings };
}

/** Nodes of a fresh cluster.json. */
export function plannedNodes(config: ClusterConfig): ClusterNode[] {
  return config.nodes.map((node) => {
    const { kafka, peer, http } = advertisedAddresses(node);
    return {
      id: node.id,
      kafka: { ...kafka, port: node.kafkaPort },
      peer,
      http: { ...http, port: node.httpPort },
      process: null,
      hasFailed: false,
    };
  });
}

/** `--set` is not carried over, so that an omitted override does not silently stay in effect. */
function continued(given: LoadOptions, before: Launch): LoadOptions {
  if (given.file !== undefined) return given;
  return {
    ...given,
    file: existsSync(before.configFile) ? before.configFile : undefined,
    nodeCount: given.nodeCount ?? before.nodeCount ?? undefined,
    basePort: given.basePort ?? before.basePort ?? undefined,
    isInsecure: given.isInsecure ?? before.isInsecure,
  };
}

function refuseOtherNodes(dataDir: string, before: ClusterState, config: ClusterConfig): void {
  const had = before.nodes.map((node) => node.id).join(', ');
  const wants = config.voters.join(', ');
  if (had === wants) return;
  // If the first start failed before bootstrap, the membership can still change.
  const ids = before.nodes.map((node) => node.id);
  if (clusterIdOnDisk(dataDir, ids) === null) return;
  throw new LograftError(
    'CONFIG_INVALID',
    `${dataDir} holds a cluster of the nodes ${had}, not of ${wants} (${config.configFile})`,
    'its members cannot be changed this way: leave out --nodes, or use another --data',
  );
}
