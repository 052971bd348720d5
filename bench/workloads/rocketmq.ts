/** RocketMQ's Java client with synchronous senders and a push consumer, on one or three nodes. */
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Address } from '#src/client/address.js';
import { JavaProcess, missingJavaTools } from '../peers/java.js';
import { listenerAddresses } from '../peers/lograft.js';
import { compileClient, confinedTo } from '../peers/rocketmq-java.js';
import type { Cluster } from '../peers/system.js';
import { CLIENT_JVM, JAVA_LOAD_METRICS, prepareJavaLoad } from './java-load.js';
import { newTopicName } from './topic.js';
import type { Workload } from './workload.js';

const ID = 'ROCKETMQ';
const SOURCE = fileURLToPath(
  new URL('../../../bench/generator/RocketmqLoad.java', import.meta.url),
);
const CLIENT_VERSION = '5.5.0';
/** The queue count is the default of `mqadmin updateTopic`. */
const LOAD = { queues: 8, threads: 32, bodyBytes: 1_024 };

export const ROCKETMQ_WORKLOADS: readonly Workload[] = [1, 3].map((nodes) => ({
  name: `rocketmq-${nodes}`,
  id: ID,
  key: `RMQ-${nodes}`,
  title:
    `${LOAD.threads} sending threads and a push consumer, 1 KiB, ` +
    (nodes === 1 ? 'one node' : 'three nodes'),
  durability: 'synced',
  beside: 'rocketmq',
  metrics: JAVA_LOAD_METRICS,
  missing: missingJavaTools,
  prepare: (system, size) => prepareJavaLoad(system, size, nodes, startClient),
}));

async function startClient(cluster: Cluster, isPeer: boolean): Promise<JavaProcess> {
  const [address] = isPeer ? cluster.bootstrap : listenerAddresses(cluster, 'rocketmq');
  const { host, port } = address as Address;
  const directory = mkdtempSync(join(cluster.directory, 'client-'));
  return new JavaProcess([
    ...CLIENT_JVM,
    ...confinedTo(directory, `${host}:${port}`),
    ...['-cp', await compileClient(CLIENT_VERSION, [SOURCE], directory), 'RocketmqLoad'],
    ...[newTopicName(ID), LOAD.queues, LOAD.threads, LOAD.bodyBytes].map(String),
  ]);
}
