/** The nodes and files of the cluster that `lograft init` sets up. Pure. */
import { isIP, isIPv6, SocketAddress } from 'node:net';
import { isLoopback, isWildcard, normalHost, PORT_MAX } from '../../config/addresses.js';
import { NODES_MAX } from '../../config/config-schema.js';
import { type NodeConfig, plainNode } from '../../config/node.js';
import { usage } from '../options.js';

export const ADMIN = 'admin';

/** Relative to the directory of cluster.yml. */
export const FILES = {
  config: 'cluster.yml',
  ca: 'certs/ca.crt',
  cert: 'certs/node-{id}.crt',
  key: 'certs/node-{id}.key',
  credentials: 'admin.credentials',
  caKey: 'ca.key',
  password: 'admin.password',
  client: 'client.properties',
  java: 'java.properties',
} as const;

/** The last label is not a number, so that a mistyped IPv4 address is not taken for a name. */
const HOST_LABEL = /^\w[\w-]*$/;

export type PlannedNode = Omit<NodeConfig, 'listeners'>;

/** Parses names and addresses, separated by commas or spaces. Throws USAGE. */
export function parseHosts(text: string): string[] {
  const hosts = text.split(/[\s,]+/).filter((part) => part !== '');
  if (hosts.length === 0 || hosts.length > NODES_MAX) {
    throw usage(`--hosts: expected 1 to ${NODES_MAX} hosts, such as a.example,b.example,c.example`);
  }
  return hosts.map((host) => parseHost('--hosts', host));
}

export function parseHost(option: string, text: string): string {
  const bare = text.toLowerCase().replace(/^\[(.*)\]$|\.$/, '$1');
  if (bare.includes('%') || (isIP(bare) === 0 && !isHostName(bare))) {
    throw usage(`${option} ${text}: expected a host name or IP address, without scheme or port`);
  }
  const host = isIPv6(bare) ? new SocketAddress({ address: bare, family: 'ipv6' }).address : bare;
  if (isWildcard(host))
    throw usage(`${option} ${text}: expected an address that clients can reach`);
  return host;
}

/** All hosts use the same ports. Further nodes on a host use the following ones. Throws USAGE. */
export function planNodes(hosts: readonly string[], basePort: number): PlannedNode[] {
  if (hosts.some(isLoopback) && !hosts.every(isLoopback)) {
    throw usage(
      `--hosts: the other hosts cannot reach ${hosts.find(isLoopback)}`,
      'give its name on the network',
    );
  }
  return hosts.map((host, index) => {
    const earlier = hosts.slice(0, index).filter((other) => normalHost(other) === normalHost(host));
    const wildcard = isIPv6(host) ? '::' : '0.0.0.0';
    const node = plainNode(index + 1, host, basePort + earlier.length);
    if (node.httpPort > PORT_MAX) {
      throw usage(`--base-port ${basePort}: the HTTP port would be above ${PORT_MAX}`);
    }
    // A name may not resolve yet, and an address may be translated.
    return { ...node, host: isLoopback(host) ? host : wildcard };
  });
}

function isHostName(name: string): boolean {
  const labels = name.split('.');
  if (name.length > 253 || /^\d+$/.test(labels.at(-1) as string)) return false;
  return labels.every((label) => label.length <= 63 && HOST_LABEL.test(label));
}
