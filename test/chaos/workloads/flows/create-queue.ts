/** The queue of a flow whose consumer holds leases with a deadline. */
import { createClient } from '#src/queue-client/create-client.js';
import type { TestCluster } from '../../../support/cluster.js';
import { httpUrls } from '../queues/http-calls.js';

/** Short, because a delivery that a fault loses stalls its flow for this long. */
export const LEASE_MS = 5_000;

export async function createQueue(cluster: TestCluster, name: string): Promise<void> {
  const client = createClient({ urls: httpUrls(cluster) });
  await client.createQueue(name, { configs: { 'lease.ms': LEASE_MS, 'delivery.limit': -1 } });
  await client.close();
}
