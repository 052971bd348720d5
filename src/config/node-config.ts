/**
 * The resolved configuration that `lograft up` passes to its nodes in config.json. All nodes run
 * with what `up` validated, even if cluster.yml changes later. This module avoids the YAML parser
 * and the schema, which would cost each broker 30 MB.
 */
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { LograftError } from '../base/errors.js';
import type { NodeId } from '../base/units.js';
import { peerHost } from './addresses.js';
import type { BrokerConfig, ClusterConfig } from './config.js';
import { defaultSettings, type SettingName } from './settings.js';

const FORMAT_VERSION = 1;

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
  const resolved: Resolved = {
    formatVersion: FORMAT_VERSION,
    ...cluster,
    setNames: [...cluster.setNames],
  };
  const path = resolvedConfigFile(cluster.dataDir);
  mkdirSync(cluster.dataDir, { recursive: true });
  writeFileSync(`${path}.tmp`, `${JSON.stringify(resolved, null, 2)}\n`);
  renameSync(`${path}.tmp`, path);
}

/** Throws CONFIG_INVALID if the file is unreadable or has another format version. */
export function readResolvedConfig(path: string): ClusterConfig {
  try {
    const { formatVersion, ...cluster } = JSON.parse(readFileSync(path, 'utf8')) as Resolved;
    if (formatVersion !== FORMAT_VERSION) throw new Error(`format version ${formatVersion}`);
    // A file written by an older release lacks the newer settings.
    const defaults = defaultSettings();
    // Unlike the default, this factor is known to fit the number of nodes.
    const factor = cluster.settings['offsets.topic.replication.factor'];
    defaults['transaction.state.log.replication.factor'] = factor;
    const settings = { ...defaults, ...cluster.settings };
    // The folder may have been moved, or be a copy.
    const dataDir = dirname(resolve(path));
    return { ...cluster, dataDir, settings, setNames: new Set(cluster.setNames) };
  } catch (cause) {
    const message = `cannot use ${path}: ${(cause as Error).message}`;
    throw new LograftError('CONFIG_INVALID', message, 'it is written by `lograft up`', { cause });
  }
}
