/**
 * `lograft node add`: adds a node with the next id and ports to a local cluster. It gets replicas
 * of new topics. Existing replicas and metadata voters must be moved explicitly.
 */
import { existsSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { LograftError } from '../../base/errors.js';
import { type ClusterConfig, loadClusterConfig, type NodeConfig } from '../../config/config.js';
import { hasFixedPort } from '../../config/listeners.js';
import {
  readResolvedConfig,
  resolvedConfigFile,
  writeResolvedConfig,
} from '../../config/node-config.js';
import { tlsFilesOf } from '../../config/security-config.js';
import { type ClusterState, updateCluster } from '../cluster/cluster-file.js';
import { plannedNodes } from '../cluster/launch.js';
import { locateCluster, type LocateOptions } from '../cluster/locate.js';
import { checkPorts } from '../cluster/ports.js';
import { EXIT, type Output } from '../output.js';
import { startNode } from './start.js';

const START_TIMEOUT_MS = 60_000;

export async function add(output: Output, options: LocateOptions): Promise<number> {
  const cluster = await locateCluster(options);
  const { dataDir } = cluster;
  const id = cluster.state.nodes.length + 1;
  // Check first: a recorded node that cannot start would block later commands.
  await checkPorts([nextNode(dataDir, cluster.state, id)]);
  const state = await updateCluster(dataDir, (before) => withOneMore(dataDir, before, id));
  const starting = startNode({ ...cluster, state }, id, {
    timeoutMs: START_TIMEOUT_MS,
    isWaitingForSync: false,
    note: (text) => output.note(text),
  });
  const pid = await output.progress(() => `starting node ${id}`, starting);
  output.result({ node: id, pid }, `node ${id}, pid ${pid}: added`);
  return EXIT.done;
}

function withOneMore(dataDir: string, before: ClusterState | null, id: number): ClusterState {
  const added = nextNode(dataDir, before, id);
  const { launch, nodes: known } = before as ClusterState;
  const config = readResolvedConfig(resolvedConfigFile(dataDir));
  const grown = { ...config, nodes: [...config.nodes, added] };
  writeResolvedConfig(grown);
  const planned = plannedNodes(grown).filter((node) => node.id === id);
  return {
    ...(before as ClusterState),
    launch: { ...launch, nodeCount: id },
    nodes: [...known, ...planned],
  };
}

/** Derives only the new node's addresses. The settings stay those that `up` validated. */
function nextNode(dataDir: string, before: ClusterState | null, id: number): NodeConfig {
  const known = before?.nodes.map((node) => node.id) ?? [];
  if (before === null || known.some((other, i) => other !== i + 1) || known.length + 1 !== id) {
    throw new LograftError(
      'CONFIG_INVALID',
      `the nodes are ${known.join(', ')}: node add requires ids from 1 to N without gaps`,
      'add the node to cluster.yml and start it with `lograft broker`',
    );
  }
  const { configFile, basePort, isInsecure } = before.launch;
  const config = loadClusterConfig({
    cwd: process.cwd(),
    env: {},
    file: configFile,
    dataDir,
    nodeCount: id,
    basePort: basePort ?? undefined,
    isInsecure,
  });
  checkSecurity(readResolvedConfig(resolvedConfigFile(dataDir)), config, id);
  return config.nodes.find((node) => node.id === id) as NodeConfig;
}

/** The new node gets its listeners from the file, but the other sections from the last `up`. */
function checkSecurity(running: ClusterConfig, current: ClusterConfig, id: number): void {
  const securityOf = ({ security, nodes }: ClusterConfig) => [
    security,
    nodes[0]?.listeners
      .filter(hasFixedPort)
      .map(({ address: _address, advertised: _advertised, ...rest }) => rest),
  ];
  if (!isDeepStrictEqual(securityOf(running), securityOf(current))) {
    const message = `the listeners or security in ${current.configFile} changed since \`up\``;
    throw new LograftError('CONFIG_INVALID', message, 'run `lograft down` and `lograft up` first');
  }
  const files = current.security.tls && tlsFilesOf(current.security.tls, id);
  if (files === null || existsSync(files.cert)) return;
  const hint = `add the node to cluster.yml, run \`lograft cert issue ${id}\`, and try again`;
  throw new LograftError('CONFIG_INVALID', `node ${id} has no certificate ${files.cert}`, hint);
}
