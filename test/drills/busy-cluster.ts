/** A new cluster with a topic for load: old data goes soon, so that hours of it fill no disk. */
import { boundedConfigs } from '#src/loadgen/bounded-configs.js';
import { TestCluster } from '../support/cluster.js';
import { PARTITIONS } from './load.js';

export const BUSY = 'busy';

export async function startBusyCluster(): Promise<TestCluster> {
  const settings = ['log.retention.check.interval.ms=500'];
  const cluster = await TestCluster.start({ settings });
  const configs = Object.entries(boundedConfigs(PARTITIONS));
  await cluster.createTopic(
    BUSY,
    PARTITIONS,
    configs.map(([key, value]) => `${key}=${value}`),
  );
  return cluster;
}
