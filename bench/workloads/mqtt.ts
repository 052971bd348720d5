/** MQTT at QoS 1 with persistent subscribers, and the memory of idle connections. */
import type { Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Address } from '#src/client/address.js';
import type { Window } from '#src/loadgen/jobs.js';
import { openMqtt } from '../generator/mqtt-job.js';
import { largestResidentBytes } from '../machine/proc.js';
import { activemqAddress } from '../peers/activemq.js';
import { missingJavaTools } from '../peers/java.js';
import { listenerAddresses } from '../peers/lograft.js';
import type { Cluster } from '../peers/system.js';
import {
  CPU_PER_MESSAGE,
  CPU_PER_MILLION,
  GENERATOR_CPU,
  measureJob,
  P50,
  P99,
  RECORD_RATE,
  RESIDENT,
} from './measured-run.js';
import { newTopicName } from './topic.js';
import { faultsOf, type Metric, preparedLoad, type RunOutcome, type Workload } from './workload.js';

const ID = 'ACTIVEMQ';
/** Ten messages in flight is the default of Paho for Java. */
const LOAD = { pairs: 16, inFlight: 10, undeliveredMax: 100, recordBytes: 1_024 };
/** A cold broker is slow to deliver its first messages. */
const MEASURE_MS_MIN = 1_500;
const IDLE_CONNECTIONS = 10_000;
const CONCURRENT_CONNECTS = 100;

const EXTRA_RSS: Metric = { name: 'extra RSS of their node', unit: 'MB', better: 'lower' };
const CONNECT_RATE: Metric = {
  name: 'connects with a subscription',
  unit: 'k/s',
  better: 'higher',
};

const QOS_1: Workload = {
  name: 'mqtt',
  id: ID,
  key: 'MQTT',
  title: `MQTT QoS 1, ${LOAD.pairs} publishers and persistent subscribers, 1 KiB`,
  durability: 'synced',
  beside: 'activemq',
  metrics: [RECORD_RATE, CPU_PER_MESSAGE, P50, P99, GENERATOR_CPU, RESIDENT],
  missing: missingJavaTools,
  async prepare(system, size) {
    const cluster = await system.cluster();
    const addresses =
      system.peer.name === 'activemq'
        ? [activemqAddress(cluster, 'mqtt')]
        : listenerAddresses(cluster, 'mqtt');
    const run = async (window: Window): Promise<RunOutcome> => {
      const topic = newTopicName('MQTT');
      const job = { kind: 'mqtt', ...LOAD, addresses, topic, window } as const;
      const { result, values } = await measureJob(cluster, job);
      // Seconds per million are microseconds per message.
      const cpu = { [CPU_PER_MESSAGE.name]: values[CPU_PER_MILLION.name] ?? Number.NaN };
      return { values: { ...values, ...cpu }, faults: faultsOf(result) };
    };
    const sized = { ...size, measureMs: Math.max(size.measureMs, MEASURE_MS_MIN) };
    return preparedLoad(run, sized, () => Promise.resolve());
  },
};

const IDLE: Workload = {
  name: `mqtt-idle-${IDLE_CONNECTIONS}`,
  id: ID,
  key: 'MQTT-idle',
  title: '10,000 idle MQTT connections to one node, each with a subscription',
  durability: 'synced',
  isAlone: true,
  metrics: [EXTRA_RSS, CONNECT_RATE],
  rounds: 1,
  async prepare(shared, { partitionsMax, idleMs }) {
    const system = shared.withSettings({ 'max.connections': String(2 * IDLE_CONNECTIONS) });
    const count = Math.min(IDLE_CONNECTIONS, partitionsMax);
    const run = async () => measureIdle(await system.cluster(), count, idleMs);
    return { run, close: () => system.stop() };
  },
};

export const MQTT_WORKLOADS: readonly Workload[] = [QOS_1, IDLE];

async function measureIdle(cluster: Cluster, count: number, idleMs: number): Promise<RunOutcome> {
  const address = listenerAddresses(cluster, 'mqtt')[0] as Address;
  const pids = cluster.pids().slice(0, 1);
  const sockets: Socket[] = [];
  let started = 0;
  const openUpTo = async (total: number): Promise<void> => {
    while (started < total) {
      const clientId = `device-${started++}`;
      const filter = `devices/${clientId}/commands`;
      sockets.push(await openMqtt(address, { clientId, isPersistent: false, filter }));
    }
  };
  try {
    // The first connection loads the code and creates the internal topics.
    await openUpTo(1);
    await sleep(idleMs);
    const beforeBytes = largestResidentBytes(pids);
    const startMs = performance.now();
    await Promise.all(Array.from({ length: CONCURRENT_CONNECTS }, () => openUpTo(1 + count)));
    const elapsedMs = performance.now() - startMs;
    await sleep(idleMs);
    const values = {
      [EXTRA_RSS.name]: (largestResidentBytes(pids) - beforeBytes) / 1e6,
      [CONNECT_RATE.name]: count / elapsedMs,
    };
    const lost = sockets.filter(({ closed }) => closed).length;
    return { values, faults: lost === 0 ? [] : [`the node closed ${lost} connections`] };
  } finally {
    for (const socket of sockets) socket.destroy();
  }
}
