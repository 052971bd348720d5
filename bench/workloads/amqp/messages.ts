/** PerfTest on quorum queues: persistent 1 KiB messages, confirms, and an ack for each message. */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { missingPerfTest, PerfTest } from '../../generator/perf-test.js';
import { cpuSecondsOf, largestResidentBytes } from '../../machine/proc.js';
import { fetchPeer } from '../../peers/cache.js';
import type { Cluster, System } from '../../peers/system.js';
import { CPU_PER_MESSAGE, GENERATOR_CPU, RESIDENT } from '../measured-run.js';
import { newTopicName } from '../topic.js';
import type { Metric, Prepared, RunOutcome, Size, Workload } from '../workload.js';
import { amqpUrls, BESIDE_RABBITMQ, declareQuorumQueues } from './amqp-calls.js';

const WARM_UP_SECONDS = 15;

/** The lower of the two rates, so neither building nor draining a backlog counts. */
const MESSAGES: Metric = { name: 'confirmed and consumed', unit: 'k/s', better: 'higher' };
const CONFIRMED: Metric = { name: 'confirmed', unit: 'k/s', better: 'higher' };
const RATE_METRICS = [MESSAGES, CONFIRMED, CPU_PER_MESSAGE, GENERATOR_CPU, RESIDENT];
/** Each metric with its column in PerfTest's output. */
const LATENCIES = [
  ['confirm p50', 'median confirm latency'],
  ['confirm p99', '99th p. confirm latency'],
  ['delivery p50', 'median consumer latency'],
  ['delivery p99', '99th p. consumer latency'],
] as const;

/** Each queue has one publisher and one consumer. */
type Load = { readonly queues: number; readonly unconfirmed: number; readonly prefetch: number };

export const AMQP_MESSAGE_WORKLOADS: readonly Workload[] = [
  workloadOf('1', RATE_METRICS, { queues: 1, unconfirmed: 1_000, prefetch: 1_000 }),
  workloadOf('100', RATE_METRICS, { queues: 100, unconfirmed: 100, prefetch: 100 }),
  workloadOf(
    'latency',
    LATENCIES.map(([name]) => ({ name, unit: 'µs', better: 'lower' })),
    { queues: 1, unconfirmed: 1, prefetch: 100 },
  ),
];

function workloadOf(suffix: string, metrics: readonly Metric[], load: Load): Workload {
  const queues = load.queues === 1 ? '1 queue' : `${load.queues} queues, each`;
  const windows = `${load.unconfirmed} unconfirmed, prefetch ${load.prefetch}`;
  return {
    ...BESIDE_RABBITMQ,
    name: `amqp-${suffix}`,
    key: `AMQP-${suffix.slice(0, 3)}`,
    title: `PerfTest, 1 KiB, ${queues} with ${windows}`,
    metrics,
    missing: missingPerfTest,
    prepare: (system, size) => prepare(system, size, load),
  };
}

async function prepare(system: System, size: Size, load: Load): Promise<Prepared> {
  await fetchPeer('perf-test');
  const cluster = await system.cluster();
  const urls = amqpUrls(system, cluster);
  const prefix = newTopicName(BESIDE_RABBITMQ.id);
  const queues = Math.min(load.queues, size.partitionsMax);
  const deleteQueues = await declareQuorumQueues(urls, prefix, queues);
  const options = [
    // PerfTest picks a node at random, which would make runs with one queue incomparable.
    `--uris ${queues === 1 ? urls[0] : urls.join(',')} --size 1024 --flag persistent --predeclared`,
    `--queue-pattern ${prefix}-%d --queue-pattern-from 1 --queue-pattern-to ${queues}`,
    `--producers ${queues} --consumers ${queues}`,
    `--confirm ${load.unconfirmed} --confirm-timeout -1 --qos ${load.prefetch}`,
  ].flatMap((line) => line.split(' '));
  const perfTest = new PerfTest(join(cluster.directory, `${prefix}.csv`), options);
  const warmUpSeconds = size.warmUpPlan === null ? 1 : WARM_UP_SECONDS;
  await perfTest
    .whileRunning(() => perfTest.nextIntervals(warmUpSeconds))
    .catch((error) => perfTest.stop().then(() => Promise.reject(error)));
  return {
    run: () => perfTest.whileRunning(() => measure(perfTest, cluster, size)),
    async close() {
      await perfTest.stop();
      await deleteQueues();
    },
  };
}

async function measure(perfTest: PerfTest, cluster: Cluster, size: Size): Promise<RunOutcome> {
  const seconds = Math.ceil(size.measureMs / 1e3);
  await sleep(size.warmupMs);
  await perfTest.nextIntervals(1);
  const brokersBefore = cpuSecondsOf(cluster.pids());
  const generatorBefore = cpuSecondsOf([perfTest.pid]);
  const intervals = await perfTest.nextIntervals(seconds);
  const mean = (column: string): number =>
    intervals.reduce((sum, interval) => sum + (interval[column] ?? Number.NaN), 0) / seconds;
  const rate = Math.min(mean('confirmed'), mean('received'));
  const values = {
    [MESSAGES.name]: rate / 1e3,
    [CONFIRMED.name]: mean('confirmed') / 1e3,
    [CPU_PER_MESSAGE.name]:
      ((cpuSecondsOf(cluster.pids()) - brokersBefore) * 1e6) / (rate * seconds),
    [GENERATOR_CPU.name]: ((cpuSecondsOf([perfTest.pid]) - generatorBefore) * 100) / seconds,
    [RESIDENT.name]: largestResidentBytes(cluster.pids()) / 1e6,
    ...Object.fromEntries(LATENCIES.map(([name, column]) => [name, mean(column)])),
  };
  const faults = [
    ...(rate > 0 ? [] : ['no message was confirmed and consumed']),
    ...(mean('nacked') > 0 ? ['publishes were nacked'] : []),
  ];
  return { values, faults };
}
