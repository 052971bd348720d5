/** A node's client listeners, as plain data. Importing this does not load the schema. */
import { QUEUE_PROTOCOLS } from './protocols.js';

export const LISTENER_PROTOCOLS = [
  'kafka',
  'http',
  ...QUEUE_PROTOCOLS.map(({ name }) => name),
] as const;
export const CLIENT_AUTH_MODES = ['none', 'requested', 'required'] as const;
export const SASL_MECHANISMS = ['SCRAM-SHA-256', 'SCRAM-SHA-512', 'PLAIN', 'OAUTHBEARER'] as const;

export type SaslMechanism = (typeof SASL_MECHANISMS)[number];

export type Address = { readonly host: string; readonly port: number };

export type Listener = {
  /** Unique within a node. Clients are directed to the listener of the same name on other nodes. */
  readonly name: string;
  /** The front end that serves this listener's connections. */
  readonly protocol: string;
  readonly address: Address;
  /** The address that clients are told to connect to. */
  readonly advertised: Address;
  readonly tls: boolean;
  /** Whether clients present a certificate. Invariant: `none` without `tls`. */
  readonly clientAuth: (typeof CLIENT_AUTH_MODES)[number];
  /** The accepted mechanisms; empty if SASL is off. */
  readonly sasl: readonly SaslMechanism[];
  /** Only on an implicit listener: the ports to try if its own is taken. */
  readonly fallbackPorts?: readonly number[];
};

type NodePorts = Readonly<
  Record<'host' | 'advertisedHost', string> &
    Record<'kafkaPort' | 'advertisedPort' | 'httpPort', number>
>;

/** The listeners of a node whose cluster.yml lists none. */
export function defaultListeners(node: NodePorts): Listener[] {
  return [
    plaintextListener(node, 'kafka', node.kafkaPort, node.advertisedPort),
    plaintextListener(node, 'http', node.httpPort),
  ];
}

export function plaintextListener(
  node: NodePorts,
  protocol: string,
  port: number,
  advertisedPort = port,
): Listener {
  return {
    name: protocol,
    protocol,
    address: { host: node.host, port },
    advertised: { host: node.advertisedHost, port: advertisedPort },
    tls: false,
    clientAuth: 'none',
    sasl: [],
  };
}

/** False for an implicit listener, which moves to another port instead of failing. */
export function hasFixedPort({ fallbackPorts }: Listener): boolean {
  return fallbackPorts === undefined;
}

/** The listener that stands for a protocol: the one named after it, or else its first. */
export function primaryListener<L extends Pick<Listener, 'name' | 'protocol'>>(
  listeners: readonly L[],
  protocol: string,
): L | undefined {
  const candidates = listeners.filter((listener) => listener.protocol === protocol);
  return candidates.find(({ name }) => name === protocol) ?? candidates[0];
}

/** Such clients have no SASL. Any mechanism in `sasl` makes their listener require signatures. */
export function hasSignedRequests(protocol: string): boolean {
  return protocol === 'rocketmq';
}

export function requiresAuthentication({ sasl, clientAuth }: Listener): boolean {
  return sasl.length > 0 || clientAuth === 'required';
}
