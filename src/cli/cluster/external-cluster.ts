/**
 * Describes a cluster whose nodes were started with `lograft broker`, usually on other hosts. It
 * has no cluster.json, so its members come from cluster.yml and from the nodes themselves.
 */
import { existsSync } from 'node:fs';
import { LograftError } from '../../base/errors.js';
import { isLoopback } from '../../config/addresses.js';
import type { ClusterConfig } from '../../config/config.js';
import { nodeDirectory } from '../../config/node-config.js';
import { type NodeAddresses, nodeAddresses } from '../../broker/admin/node-status.js';
import type { Address } from '../../client/address.js';
import type { ClusterNode } from './cluster-file.js';
import { statusByAddress } from './cluster-status.js';

/** Empty for a loopback cluster that never ran here: its ports may belong to another cluster. */
export function configuredNodes({ nodes }: ClusterConfig, dataDir: string): NodeAddresses[] {
  const isDeployed = nodes.some(
    (node) => !isLoopback(node.advertisedHost) || existsSync(nodeDirectory(dataDir, node.id)),
  );
  return isDeployed ? nodes.map(nodeAddresses) : [];
}

/**
 * Returns all members, ascending by id, including those that are down.
 * @throws ConnectionError when no bootstrap address responds
 */
export async function discoverNodes(
  bootstrap: readonly Address[],
  configured: readonly NodeAddresses[] = [],
): Promise<ClusterNode[]> {
  const { responses } = await statusByAddress(bootstrap);
  const members = new Map(configured.map((node) => [node.id, node]));
  for (const response of responses) {
    for (const node of response.members ?? []) {
      // A node's own report of its addresses is the most recent.
      if (node.id === response.nodeId || !members.has(node.id)) members.set(node.id, node);
    }
  }
  if (members.size === 0) {
    const message = 'these nodes run an older version, which does not list its members';
    throw new LograftError('INVALID_REQUEST', message, 'name their cluster.yml with --config');
  }
  return [...members.values()]
    .sort((a, b) => a.id - b.id)
    .map((node) => ({ ...node, process: null, hasFailed: false, isExternal: true }));
}
