/**
 * Turns the `listeners` section of cluster.yml into each node's listeners. Precedence:
 *
 *     nodes[].listeners.NAME   >   listeners[]   >   the node's host and ports
 */
import { isWildcard, machineOf, normalHost } from './addresses.js';
import type { NodeConfig } from './node.js';
import { invalidAt, nodePath, type ParsedClusterFile } from './config-source.js';
import { LISTENER_PORT_SHIFTS } from './defaults.js';
import {
  hasSignedRequests,
  LISTENER_PROTOCOLS,
  type Listener,
  primaryListener,
} from './listeners.js';
import { defaultPortOf, type PortLayout, withImplicitListeners } from './implicit-listeners.js';
import { QUEUE_PROTOCOLS } from './protocols.js';
import { withNodeId } from './security-config.js';
import type { ListenerEntry } from './security-schema.js';

/** What is the same on all nodes. */
export type ListenerSpec = Omit<Listener, 'address' | 'advertised'>;

type Layout = PortLayout & {
  readonly parsed: ParsedClusterFile;
  /** With their default listeners. */
  readonly nodes: readonly NodeConfig[];
};

const DEFAULT_ENTRIES: readonly ListenerEntry[] = [{ name: 'kafka' }, { name: 'http' }];

/** Node keys that are defaults for one listener: the listener's name and its own key. */
const NODE_PORT_KEYS = [
  ['kafkaPort', 'kafka', 'port'],
  ['advertisedPort', 'kafka', 'advertisedPort'],
  ['httpPort', 'http', 'port'],
] as const;

/** Throws CONFIG_INVALID. */
export function listenerSpecs(parsed: ParsedClusterFile): ListenerSpec[] {
  const specs = entriesOf(parsed).map((entry, index) => specOf(parsed, entry, index));
  if (primaryListener(specs, 'kafka') !== undefined) return specs;
  const problem = 'there is no Kafka listener, which the lograft commands need';
  throw invalidAt(parsed, ['listeners'], problem, 'add "- name: kafka"');
}

/** Returns the nodes with their configured listeners. Throws CONFIG_INVALID. */
export function resolveListeners(layout: Layout): NodeConfig[] {
  const specs = listenerSpecs(layout.parsed);
  checkNodeEntries(layout.parsed);
  const nodes = layout.nodes.map((node) => {
    const listeners = specs.map((spec, index) => ({
      ...spec,
      ...addressesOf(layout, node, index),
    }));
    const kafka = primaryListener(listeners, 'kafka') as Listener;
    return {
      ...node,
      kafkaPort: kafka.address.port,
      advertisedPort: kafka.advertised.port,
      httpPort: primaryListener(listeners, 'http')?.address.port ?? 0,
      listeners,
    };
  });
  return isUnconfigured(layout.parsed) ? withImplicitListeners(nodes, layout) : nodes;
}

/** Whether the file has neither listeners nor any security. */
function isUnconfigured({ value }: ParsedClusterFile): boolean {
  const { listeners, tls, oauth, initialUsers, authorization, peers } = value;
  const hasSection = listeners || tls || oauth || initialUsers?.length || authorization?.enabled;
  return !hasSection && (peers?.security ?? 'none') === 'none';
}

function entriesOf({ value }: ParsedClusterFile): readonly ListenerEntry[] {
  return value.listeners ?? DEFAULT_ENTRIES;
}

function protocolNamed(name: string) {
  return LISTENER_PROTOCOLS.find((protocol) => protocol === name);
}

function specOf(parsed: ParsedClusterFile, entry: ListenerEntry, index: number): ListenerSpec {
  const { name, protocol = protocolNamed(name), tls = false, clientAuth = 'none' } = entry;
  const sasl = [...new Set(entry.sasl)];
  const invalid = (key: string, problem: string, remedy: string) =>
    invalidAt(parsed, ['listeners', index, key], `listener ${name} ${problem}`, remedy);
  // DescribeConfigs reports names in upper case, as Kafka does.
  const isSameName = (other: ListenerEntry) => other.name.toUpperCase() === name.toUpperCase();
  if (entriesOf(parsed).findIndex(isSameName) < index) {
    throw invalid('name', 'is listed twice', 'give each listener its own name');
  }
  if (protocol === undefined) {
    throw invalid('name', 'has no protocol', 'add "protocol: kafka" or "protocol: http"');
  }
  if ((protocolNamed(name) ?? protocol) !== protocol) {
    throw invalid('protocol', `cannot serve ${protocol}`, 'give it another name');
  }
  if (clientAuth !== 'none' && !tls) {
    throw invalid('clientAuth', 'has clientAuth without TLS', 'add "tls: true"');
  }
  const allowsScram = protocol === 'kafka' || hasSignedRequests(protocol);
  if (!allowsScram && sasl.some((mechanism) => mechanism.startsWith('SCRAM'))) {
    const label = QUEUE_PROTOCOLS.find((each) => each.name === protocol)?.label ?? 'HTTP';
    throw invalid('sasl', `cannot use SCRAM over ${label}`, 'use PLAIN, which has the same users');
  }
  return { name, protocol, tls, clientAuth, sasl };
}

function checkNodeEntries(parsed: ParsedClusterFile): void {
  const entries = entriesOf(parsed);
  const names = entries.map(({ name }) => name);
  for (const node of parsed.value.nodes ?? []) {
    const path = nodePath(parsed, node.id);
    for (const name of Object.keys(node.listeners ?? {})) {
      if (names.includes(name)) continue;
      const problem = `there is no listener ${JSON.stringify(name)}`;
      const remedy = `the listeners are ${names.join(', ')}`;
      throw invalidAt(parsed, [...path, 'listeners', name], problem, remedy);
    }
    for (const [key, name, listenerKey] of NODE_PORT_KEYS) {
      const entry = entries[names.indexOf(name)];
      if (node[key] === undefined || (entry && entry[listenerKey] === undefined)) continue;
      const why = entry ? `listener ${name} sets ${listenerKey}` : `no listener is named ${name}`;
      const remedy = `remove it, or set listeners.NAME.${listenerKey} in this node`;
      throw invalidAt(parsed, [...path, key], `${key} has no effect, because ${why}`, remedy);
    }
  }
}

function addressesOf(layout: Layout, node: NodeConfig, index: number) {
  const { host, advertisedHost } = hostsOf(layout, node, index);
  const { port, advertisedPort = port } = layout.isDerived
    ? { port: derivedPort(layout, node, index) }
    : configuredPorts(layout, node, index);
  return { address: { host, port }, advertised: { host: advertisedHost, port: advertisedPort } };
}

function sourcesOf(layout: Layout, node: NodeConfig, index: number) {
  const { parsed } = layout;
  const shared = entriesOf(parsed)[index] as ListenerEntry;
  const nodeEntry = parsed.value.nodes?.find(({ id }) => id === node.id);
  const own = nodeEntry?.listeners?.[shared.name] ?? {};
  const protocol = QUEUE_PROTOCOLS.find(({ name }) => name === shared.name);
  const defaultPort = protocol
    ? defaultPortOf(protocol, node, layout)
    : node.listeners.find(({ name }) => name === shared.name)?.address.port;
  return { shared, nodeEntry, own, defaultPort };
}

function hostsOf(layout: Layout, node: NodeConfig, index: number) {
  const { shared, own } = sourcesOf(layout, node, index);
  const host = normalHost(withNodeId(own.host ?? shared.host ?? node.host, node.id));
  const fallback = host === node.host || isWildcard(host) ? node.advertisedHost : host;
  const advertised = own.advertisedHost ?? shared.advertisedHost ?? fallback;
  return { host, advertisedHost: withNodeId(advertised, node.id) };
}

function derivedPort(layout: Layout, node: NodeConfig, index: number): number {
  const earlier = entriesOf(layout.parsed).filter(
    ({ name }, i) => i < index && !protocolNamed(name),
  );
  const shift = LISTENER_PORT_SHIFTS[earlier.length] as number;
  return sourcesOf(layout, node, index).defaultPort ?? node.kafkaPort + shift;
}

/** Nodes that share a host count up from the listener's port, as they do from `basePort`. */
function configuredPorts(layout: Layout, node: NodeConfig, index: number) {
  const { shared, nodeEntry, own, defaultPort } = sourcesOf(layout, node, index);
  const spread = (port: number | undefined, hostOf: (node: NodeConfig) => string) => {
    if (port === undefined) return undefined;
    const isShared = layout.nodes.some((other) => other !== node && hostOf(other) === hostOf(node));
    return isShared ? port + node.id - layout.firstId : port;
  };
  const port = own.port ?? spread(shared.port, machineOf) ?? defaultPort;
  if (port === undefined) {
    const problem = `listener ${shared.name} has no port on node ${node.id}`;
    throw invalidAt(layout.parsed, ['listeners', index, 'name'], problem, 'add "port: NUMBER"');
  }
  const advertisedPort =
    own.advertisedPort ??
    spread(shared.advertisedPort, (each) => hostsOf(layout, each, index).advertisedHost) ??
    (shared.name === 'kafka' ? nodeEntry?.advertisedPort : undefined);
  return { port, advertisedPort };
}
