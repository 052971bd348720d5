/** Where a cluster that has just started serves the protocols other than Kafka and HTTP. */
import { formatAddress } from '../../config/addresses.js';
import { hasFixedPort, primaryListener } from '../../config/listeners.js';
import { QUEUE_PROTOCOLS } from '../../config/protocols.js';
import { readCluster } from './cluster-file.js';
import { clusterStatus } from './cluster-status.js';
import type { LaunchPlan } from './launch.js';

export async function protocolAddresses({ config, dataDir }: LaunchPlan) {
  // Only an unsecured cluster has listeners that may move, so the query needs no credentials.
  const isFixed = config.nodes.every(({ listeners }) => listeners.every(hasFixedPort));
  const state = isFixed ? null : readCluster(dataDir);
  const running = state === null ? [] : (await clusterStatus(null, state)).nodes;
  const portWarnings: string[] = [];
  const protocols = QUEUE_PROTOCOLS.flatMap(({ name, label }) => {
    const addresses = config.nodes.flatMap(({ id, listeners }) => {
      const advertised = primaryListener(listeners, name)?.advertised;
      if (advertised === undefined) return [];
      const planned = formatAddress(advertised.host, advertised.port);
      const actual = running.find((node) => node.id === id)?.[name] ?? planned;
      if (actual !== planned) {
        portWarnings.push(
          `port ${advertised.port} is in use: node ${id} serves ${label} on ${actual}`,
        );
      }
      return actual;
    });
    return addresses.length === 0 ? [] : { name, label, addresses };
  });
  return { protocols, portWarnings };
}
