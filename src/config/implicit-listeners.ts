/**
 * The listeners that a local, unsecured cluster has without configuration. They never prevent a
 * start: each has fallback ports.
 */
import { isLoopback, PORT_MAX } from './addresses.js';
import { DEFAULT_BASE_PORT } from './defaults.js';
import { type Listener, plaintextListener } from './listeners.js';
import type { NodeConfig } from './node.js';
import { QUEUE_PROTOCOLS, type QueueProtocol } from './protocols.js';

/** These lead into the ranges of further configured listeners, which such a cluster lacks. */
const FALLBACK_SHIFTS = [0, -100, -200];

export type PortLayout = {
  readonly firstId: number;
  /** All ports derive from --base-port, and those in the file are ignored. */
  readonly isDerived: boolean;
};

/** The protocol's usual port goes with Kafka's usual port. */
export function defaultPortOf(
  protocol: QueueProtocol,
  node: NodeConfig,
  layout: PortLayout,
): number {
  const index = node.id - layout.firstId;
  const isUsual = !layout.isDerived && node.kafkaPort === DEFAULT_BASE_PORT + index;
  return isUsual ? protocol.usualPort + index * protocol.stride : node.kafkaPort + protocol.shift;
}

export function withImplicitListeners(
  nodes: readonly NodeConfig[],
  layout: PortLayout,
): NodeConfig[] {
  const used = new Set(nodes.flatMap((node) => [node.kafkaPort, node.peerPort, node.httpPort]));
  return nodes.map((node) => {
    if (!isLoopback(node.host)) return node;
    const added = QUEUE_PROTOCOLS.flatMap((protocol): Listener[] => {
      const candidates = new Set([
        defaultPortOf(protocol, node, layout),
        ...FALLBACK_SHIFTS.map((shift) => node.kafkaPort + protocol.shift + shift),
      ]);
      const [port, ...fallbackPorts] = [...candidates].filter(
        (each) => each <= PORT_MAX && !used.has(each),
      );
      if (port === undefined) return [];
      used.add(port);
      return [{ ...plaintextListener(node, protocol.name, port), fallbackPorts }];
    });
    return { ...node, listeners: [...node.listeners, ...added] };
  });
}
