/**
 * The resolved configuration that `lograft up` passes to its nodes in config.json. All nodes run
 * with what `up` validated, even if cluster.yml changes later. This module avoids the YAML parser
 * and the schema, which would cost each broker 30 MB.
 */
import { mkdirSync, readFileSync, renameSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { LograftError } from '../base/errors.js';
import { writeUsingReserve } from './write-using-reserve.js';
import type { NodeId } from '../base/units.js';
import { peerHost } from './addresses.js';
import type { BrokerConfig, ClusterConfig } from './config.js';
import { defaultListeners, hasFixedPort } from './listeners.js';
import { NO_SECURITY } from './security-config.js';
import { defaultSettings, type SettingName } from './settings.js';

const FORMAT_VERSION = 1;
/** Version 0.1.0 must refuse such a file: it would serve the same ports without security. */
const SECURED_FORMAT_VERSION = 2;

/** The configuration of one node. Throws CONFIG_INVALID if the cluster has no such node. */
export function brokerConfig(cluster: ClusterConfig, nodeId: NodeId): BrokerConfig {
  const node = cluster.nodes.find((candidate) => candidate.id === nodeId);
  if (node === undefined) {
    const known = cluster.voters.join(', ');
    const message = `${cluster.configFile} has no node ${nodeId}; its nodes are ${known}`;
    throw new LograftError('CONFIG_INVALID', message);
  }
  return { nodeId, node, nodeDir: nodeDirectory(cluster.dataDir, nodeId), cluster };
}

export function nodeDirectory(dataDir: string, nodeId: NodeId): string {
  return join(dataDir, `node-${nodeId}`);
}

/** Addresses of the other configured nodes, assumed to have as many shards as this one. */
export function peersOf({ cluster, nodeId }: BrokerConfig, shards: number) {
  return cluster.nodes
    .filter(({ id }) => id !== nodeId)
    .map((node) => ({ nodeId: node.id, host: peerHost(node), port: node.peerPort, shards }));
}

export function resolvedConfigFile(dataDir: string): string {
  return join(dataDir, 'config.json');
}

type Resolved = Omit<ClusterConfig, 'setNames'> & {
  readonly formatVersion: number;
  readonly setNames: readonly SettingName[];
};

/** Atomically replaces DIR/config.json. */
export function writeResolvedConfig(cluster: ClusterConfig): void {
  const isPlain =
    isDeepStrictEqual(cluster.security, NO_SECURITY) &&
    cluster.nodes.every((node) =>
      isDeepStrictEqual(node.listeners.filter(hasFixedPort), defaultListeners(node)),
    );
  const resolved: Resolved = {
    formatVersion: isPlain ? FORMAT_VERSION : SECURED_FORMAT_VERSION,
    ...cluster,
    setNames: [...cluster.setNames],
  };
  const path = resolvedConfigFile(cluster.dataDir);
  mkdirSync(cluster.dataDir, { recursive: true });
  writeUsingReserve(`${path}.tmp`, `${JSON.stringify(resolved, null, 2)}\n`);
  renameSync(`${path}.tmp`, path);
}

/** Throws CONFIG_INVALID if the file is unreadable or has another format version. */
export function readResolvedConfig(path: string): ClusterConfig {
  try {
    const { formatVersion, ...cluster } = JSON.parse(readFileSync(path, 'utf8')) as Resolved;
    if (formatVersion !== FORMAT_VERSION && formatVersion !== SECURED_FORMAT_VERSION) {
      throw new Error(`format version ${formatVersion}`);
    }
    // A file written by an older release lacks the newer keys and settings.
    const security = cluster.security ?? NO_SECURITY;
    const nodes = cluster.nodes.map((node) => ({
      ...node,
      listeners: node.listeners ?? defaultListeners(node),
    }));
    const defaults = defaultSettings();
    // Unlike the default, this factor is known to fit the number of nodes.
    const factor = cluster.settings['offsets.topic.replication.factor'];
    defaults['transaction.state.log.replication.factor'] = factor;
    const settings = { ...defaults, ...cluster.settings };
    // The folder may have been moved, or be a copy.
    const dataDir = dirname(resolve(path));
    return { ...cluster, dataDir, nodes, security, settings, setNames: new Set(cluster.setNames) };
  } catch (cause) {
    const message = `cannot use ${path}: ${(cause as Error).message}`;
    throw new LograftError('CONFIG_INVALID', message, 'it is written by `lograft up`', { cause });
  }
}
