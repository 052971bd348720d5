/** One node of a resolved configuration. */
import type { NodeId } from '../base/units.js';
import { HTTP_PORT_SHIFT, PEER_PORT_SHIFT } from './defaults.js';
import { type Address, defaultListeners, type Listener, primaryListener } from './listeners.js';

/** Listen and advertised addresses of a node. The client ports are its primary listeners'. */
export type NodeConfig = {
  readonly id: NodeId;
  /** Listen address. */
  readonly host: string;
  readonly kafkaPort: number;
  readonly peerPort: number;
  /** 0 without an HTTP listener. */
  readonly httpPort: number;
  /** What clients and peers connect to; never a wildcard address. */
  readonly advertisedHost: string;
  /** Kafka port advertised to clients. */
  readonly advertisedPort: number;
  readonly rack: string | null;
  /** At least one of them serves Kafka. */
  readonly listeners: readonly Listener[];
};

/** The advertised addresses of a node's primary listeners and its peer port. */
export function advertisedAddresses(node: NodeConfig): Record<'kafka' | 'peer' | 'http', Address> {
  const host = node.advertisedHost;
  const of = (protocol: string) =>
    primaryListener(node.listeners, protocol)?.advertised ?? { host, port: 0 };
  return { kafka: of('kafka'), peer: { host, port: node.peerPort }, http: of('http') };
}

/** A node with the default ports and listeners for its Kafka port. */
export function plainNode(id: NodeId, host: string, kafkaPort: number): NodeConfig {
  const node = {
    id,
    host,
    kafkaPort,
    peerPort: kafkaPort + PEER_PORT_SHIFT,
    httpPort: kafkaPort + HTTP_PORT_SHIFT,
    advertisedHost: host,
    advertisedPort: kafkaPort,
    rack: null,
  };
  return { ...node, listeners: defaultListeners(node) };
}
