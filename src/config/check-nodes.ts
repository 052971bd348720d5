/** Checks the resolved nodes: distinct ids and ports, and addresses that clients can use. */
import { formatAddress, isWildcard, machineOf, normalHost, PORT_MAX } from './addresses.js';
import type { NodeConfig } from './node.js';
import {
  hostPath,
  invalidAt,
  nodePath,
  type ParsedClusterFile,
  type Path,
} from './config-source.js';
import { type Address, hasFixedPort, type Listener } from './listeners.js';

const PORT_HINT = 'choose other ports with --base-port or in cluster.yml';

type Binding = Address & { readonly machine: string; readonly owner: string; readonly path: Path };

/** Throws CONFIG_INVALID. */
export function checkNodes(parsed: ParsedClusterFile, nodes: readonly NodeConfig[]): void {
  for (const [index, { id, host, advertisedHost }] of nodes.entries()) {
    if (nodes[index - 1]?.id === id) {
      const path = [...nodePath(parsed, id), 'id'];
      throw invalidAt(parsed, path, `two nodes have the id ${id}`, 'give each node its own id');
    }
    if (!isWildcard(advertisedHost)) continue;
    throw invalidAt(
      parsed,
      hostPath(parsed, id),
      `node ${id} listens on every address (${host}) and needs an advertisedHost`,
      'give a name or address that clients and other nodes can reach',
    );
  }
  checkBindings(
    parsed,
    nodes.flatMap((node) => bindingsOf(parsed, node)),
  );
  checkAdvertised(parsed, nodes);
}

function bindingsOf(parsed: ParsedClusterFile, node: NodeConfig): Binding[] {
  const binding = (address: Address, key: string, path?: Path): Binding => ({
    ...address,
    machine: machineOf(node),
    owner: `${key} of node ${node.id}`,
    path: path ?? [...nodePath(parsed, node.id), key],
  });
  const clients = node.listeners
    .filter(hasFixedPort)
    .map((listener) =>
      parsed.value.listeners === undefined
        ? binding(listener.address, `${listener.name}Port`)
        : binding(listener.address, `listener ${listener.name}`, pathOf(parsed, node, listener)),
    );
  return [binding({ host: node.host, port: node.peerPort }, 'peerPort'), ...clients];
}

function pathOf(parsed: ParsedClusterFile, node: NodeConfig, listener: Listener): Path {
  const own = parsed.value.nodes?.find(({ id }) => id === node.id)?.listeners?.[listener.name];
  if (own === undefined) return ['listeners', node.listeners.indexOf(listener)];
  return [...nodePath(parsed, node.id), 'listeners', listener.name];
}

function checkBindings(parsed: ParsedClusterFile, bindings: readonly Binding[]): void {
  for (const binding of bindings) {
    const { port, owner, path } = binding;
    if (port > PORT_MAX) {
      throw invalidAt(parsed, path, `${owner} would be ${port}, above ${PORT_MAX}`, PORT_HINT);
    }
    const first = bindings.find((other) => overlaps(other, binding)) as Binding;
    if (first === binding) continue;
    throw invalidAt(parsed, path, `${port} is both ${first.owner} and ${owner}`, PORT_HINT);
  }
}

function overlaps(a: Binding, b: Binding): boolean {
  if (a.port !== b.port || a.machine !== b.machine) return false;
  return a.host.toLowerCase() === b.host.toLowerCase() || isWildcard(a.host) || isWildcard(b.host);
}

function checkAdvertised(parsed: ParsedClusterFile, nodes: readonly NodeConfig[]): void {
  const owners = new Map<string, number>();
  for (const node of nodes) {
    for (const listener of node.listeners) {
      const { host, port } = listener.advertised;
      const address = formatAddress(normalHost(host).toLowerCase(), port);
      const invalid = (problem: string) =>
        invalidAt(
          parsed,
          pathOf(parsed, node, listener),
          `listener ${listener.name} of node ${node.id} would advertise ${address}, ${problem}`,
          'set advertisedHost and advertisedPort to the address at which clients reach this node',
        );
      if (isWildcard(host) || port > PORT_MAX) throw invalid('which clients cannot connect to');
      if (host.includes(':') && !address.startsWith('[')) throw invalid('whose host has a port');
      // HTTP nodes may share a load balancer. Kafka clients must reach each leader.
      if (listener.protocol !== 'kafka' || parsed.value.listeners === undefined) continue;
      const key = `${listener.name} ${address}`;
      if (owners.has(key)) throw invalid(`as does node ${owners.get(key)}`);
      owners.set(key, node.id);
    }
  }
}
