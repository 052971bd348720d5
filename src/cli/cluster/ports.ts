/** Checks that a cluster's ports are free before its nodes start. */
import { createServer } from 'node:net';
import { LograftError } from '../../base/errors.js';
import type { NodeConfig } from '../../config/config.js';
import { hasFixedPort } from '../../config/listeners.js';

type NodePorts = Pick<NodeConfig, 'id' | 'host' | 'peerPort' | 'listeners'>;

/**
 * @throws LograftError ADDRESS_IN_USE naming every port in use; CONFIG_INVALID when the nodes are
 *   configured for separate hosts
 */
export async function checkPorts(nodes: readonly NodePorts[]): Promise<void> {
  const wanted = nodes.flatMap((node) => [
    ...node.listeners.filter(hasFixedPort).map(({ name, address }) => ({
      ...address,
      purpose: `listener ${name} of node ${node.id}`,
    })),
    { host: node.host, port: node.peerPort, purpose: `peers of node ${node.id}` },
  ]);
  if (new Set(wanted.map(({ host, port }) => `${host}:${port}`)).size < wanted.length) {
    throw new LograftError(
      'CONFIG_INVALID',
      'several nodes have the same listen address and port, so they cannot share this machine',
      'run `lograft broker --id N` on the host of each node',
    );
  }
  const faults = await Promise.all(wanted.map(({ host, port }) => listenFault(host, port)));
  const taken = wanted.flatMap(({ host, port, purpose }, i) => {
    const fault = faults[i];
    if (fault == null) return [];
    const reason = fault === 'EADDRINUSE' ? 'is in use' : `cannot be listened on (${fault})`;
    return [`port ${port} on ${host} (${purpose}) ${reason}`];
  });
  if (taken.length === 0) return;
  throw new LograftError(
    'ADDRESS_IN_USE',
    taken.join('\n'),
    'choose other ports with --base-port, or stop what uses these',
  );
}

/** Briefly binds the port. Returns the error code, or null on success. */
function listenFault(host: string, port: number): Promise<string | null> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', (error: NodeJS.ErrnoException) => resolve(error.code ?? error.message));
    server.listen({ host, port, exclusive: true }, () => server.close(() => resolve(null)));
  });
}
