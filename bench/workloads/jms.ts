/** ActiveMQ's JMS client with persistent producers and consumers on one queue. */
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { activemqProperties, compileJms } from '../peers/activemq-java.js';
import { JavaProcess, missingJavaTools } from '../peers/java.js';
import { listenerAddresses } from '../peers/lograft.js';
import type { Cluster } from '../peers/system.js';
import { CLIENT_JVM, JAVA_LOAD_METRICS, prepareJavaLoad } from './java-load.js';
import { newTopicName } from './topic.js';
import type { Workload } from './workload.js';

const SOURCE = fileURLToPath(new URL('../../../bench/generator/JmsLoad.java', import.meta.url));
const CLIENT_VERSION = '6.3.3';
const NODES = 3;
const LOAD = { clients: 16, bodyBytes: 1_024 };

export const JMS: Workload = {
  name: 'jms',
  id: 'ACTIVEMQ',
  key: 'JMS',
  title: `persistent JMS queue, 1 KiB, ${LOAD.clients} producers and ${LOAD.clients} consumers`,
  durability: 'synced',
  beside: 'activemq',
  metrics: JAVA_LOAD_METRICS,
  missing: missingJavaTools,
  prepare: (system, size) => prepareJavaLoad(system, size, NODES, startClient),
};

async function startClient(cluster: Cluster, isPeer: boolean): Promise<JavaProcess> {
  const addresses = isPeer ? cluster.bootstrap : listenerAddresses(cluster, 'openwire');
  const directory = mkdtempSync(join(cluster.directory, 'client-'));
  return new JavaProcess([
    ...CLIENT_JVM,
    ...activemqProperties(),
    ...['-cp', await compileJms(CLIENT_VERSION, [SOURCE], directory), 'JmsLoad'],
    ...[newTopicName(JMS.key), LOAD.clients, LOAD.bodyBytes].map(String),
    ...addresses.map(({ host, port }) => `tcp://${host}:${port}`),
  ]);
}
