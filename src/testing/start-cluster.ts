/**
 * The public API of `lograft/testing`: a cluster inside the test process. It runs the production
 * broker on in-memory disks and peer connections, with a clock that tests can advance.
 */
import { Cluster } from './cluster.js';
import type { ClusterOptions, TestCluster } from './public-types.js';

export type * from './public-types.js';

/**
 * Starts a cluster in this process and resolves when clients can use it.
 *
 *     const cluster = await startCluster({ nodes: 3 });
 *     const kafka = new Kafka({ brokers: cluster.brokers });
 *
 * @throws LograftError CONFIG_INVALID (also for an unknown option), ADDRESS_IN_USE
 */
export function startCluster(options: ClusterOptions = {}): Promise<TestCluster> {
  return Cluster.start(options);
}
