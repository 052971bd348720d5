/** RocketMQ's Java client with synchronous senders and a push consumer, on one or three nodes. */
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import type { Address } from '#src/client/address.js';
import type { Window } from '#src/loadgen/jobs.js';
import { cpuSecondsOf, largestResidentBytes } from '../machine/proc.js';
import { listenerAddresses } from '../peers/lograft.js';
import {
  compileClient,
  confinedTo,
  JavaProcess,
  missingRocketmqTools,
} from '../peers/rocketmq-java.js';
import type { Cluster, System } from '../peers/system.js';
import { CPU_PER_MESSAGE, GENERATOR_CPU, RECORD_RATE, RESIDENT } from './measured-run.js';
import { newTopicName } from './topic.js';
import {
  type Metric,
  type Prepared,
  preparedLoad,
  type RunOutcome,
  type Size,
  type Workload,
} from './workload.js';

const ID = 'ROCKETMQ';
const SOURCE = fileURLToPath(
  new URL('../../../bench/generator/RocketmqLoad.java', import.meta.url),
);
const CLIENT_VERSION = '5.5.0';
const JVM = ['-Xmx512M', '-XX:+UseParallelGC'];
/** The queue count is the default of `mqadmin updateTopic`. */
const LOAD = { queues: 8, threads: 32, bodyBytes: 1_024 };
/** The client is a JVM, whichever broker it uses. */
const WARM_UP_MS_MIN = 40_000;
/** A cold client is slow to send its first messages. */
const MEASURE_MS_MIN = 1_500;

/** RocketMQ maps its log into memory, so its RSS also counts page cache. */
const ANONYMOUS: Metric = { name: 'RSS without mapped files', unit: 'MB', better: 'lower' };

type Counts = { readonly sent: number; readonly consumed: number; readonly failed: number };

export const ROCKETMQ_WORKLOADS: readonly Workload[] = [1, 3].map((nodes) => ({
  name: `rocketmq-${nodes}`,
  id: ID,
  key: `RMQ-${nodes}`,
  title:
    `${LOAD.threads} sending threads and a push consumer, 1 KiB, ` +
    (nodes === 1 ? 'one node' : 'three nodes'),
  durability: 'synced',
  beside: 'rocketmq',
  metrics: [RECORD_RATE, CPU_PER_MESSAGE, GENERATOR_CPU, RESIDENT, ANONYMOUS],
  missing: missingRocketmqTools,
  prepare: (system, size) => prepare(system, size, nodes),
}));

async function prepare(shared: System, size: Size, nodes: number): Promise<Prepared> {
  // RocketMQ keeps its warm JVM for both workloads. lograft's RSS must not include other workloads.
  const isPeer = shared.peer.name === 'rocketmq';
  const system = isPeer ? shared : shared.withNodes(nodes);
  const cluster = await system.cluster();
  const [address] = isPeer ? cluster.bootstrap : listenerAddresses(cluster, 'rocketmq');
  const client = await startClient(cluster, address as Address);
  const close = async (): Promise<void> => {
    await client.stop();
    if (!isPeer) await system.stop();
  };
  // The first response comes once a message has made the round trip.
  await client.call('count').catch((error) => close().then(() => Promise.reject(error)));
  const sized = { ...size, measureMs: Math.max(size.measureMs, MEASURE_MS_MIN) };
  const load = preparedLoad((window) => measure(client, cluster, window), sized, close);
  return { ...load, system, warmUpMsMin: WARM_UP_MS_MIN };
}

async function startClient(cluster: Cluster, { host, port }: Address): Promise<JavaProcess> {
  const directory = mkdtempSync(join(cluster.directory, 'client-'));
  return new JavaProcess([
    ...JVM,
    ...confinedTo(directory, `${host}:${port}`),
    ...['-cp', await compileClient(CLIENT_VERSION, [SOURCE], directory), 'RocketmqLoad'],
    ...[newTopicName(ID), LOAD.queues, LOAD.threads, LOAD.bodyBytes].map(String),
  ]);
}

async function measure(client: JavaProcess, cluster: Cluster, window: Window): Promise<RunOutcome> {
  const call = async (command: string): Promise<Counts> => {
    const [sent = 0, consumed = 0, failed = 0] = (await client.call(command))
      .split(' ')
      .map(Number);
    return { sent, consumed, failed };
  };
  const sample = async () => ({
    counts: await call('count'),
    seconds: performance.now() / 1e3,
    brokerCpu: cpuSecondsOf(cluster.pids()),
    clientCpu: cpuSecondsOf([client.pid]),
  });
  const started = await call('start');
  await sleep(window.warmupMs);
  const opened = await sample();
  await sleep(window.measureMs);
  const closed = await sample();
  const seconds = closed.seconds - opened.seconds;
  // The lower count, so neither building nor draining a backlog counts.
  const messages = Math.min(
    closed.counts.sent - opened.counts.sent,
    closed.counts.consumed - opened.counts.consumed,
  );
  const values = {
    [RECORD_RATE.name]: messages / 1e3 / seconds,
    [CPU_PER_MESSAGE.name]: ((closed.brokerCpu - opened.brokerCpu) * 1e6) / messages,
    [GENERATOR_CPU.name]: ((closed.clientCpu - opened.clientCpu) * 100) / seconds,
    [RESIDENT.name]: largestResidentBytes(cluster.pids()) / 1e6,
    [ANONYMOUS.name]: largestResidentBytes(cluster.pids(), 'RssAnon') / 1e6,
  };
  const stopped = await call('stop');
  const failed = stopped.failed - started.failed;
  const faults = [
    ...(messages > 0 ? [] : ['no message was acknowledged and consumed']),
    ...(failed > 0 ? [`${failed} sends failed`] : []),
    ...(stopped.consumed === stopped.sent
      ? []
      : [`${stopped.sent} messages were acknowledged, but ${stopped.consumed} consumed`]),
  ];
  return { values, faults };
}
