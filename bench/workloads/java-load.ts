/**
 * Measures a Java program that sends and consumes. It takes the commands `start`, `count` and
 * `stop`, and answers each with the messages acknowledged, consumed and failed so far.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Window } from '#src/loadgen/jobs.js';
import { cpuSecondsOf, largestResidentBytes } from '../machine/proc.js';
import type { JavaProcess } from '../peers/java.js';
import type { Cluster, System } from '../peers/system.js';
import { CPU_PER_MESSAGE, GENERATOR_CPU, RECORD_RATE, RESIDENT } from './measured-run.js';
import {
  type Metric,
  type Prepared,
  preparedLoad,
  type RunOutcome,
  type Size,
} from './workload.js';

export const CLIENT_JVM = ['-Xmx512M', '-XX:+UseParallelGC'];
/** The client is a JVM, whichever broker it uses. */
const WARM_UP_MS_MIN = 40_000;
/** A cold client is slow to send its first messages. */
const MEASURE_MS_MIN = 1_500;

/** RocketMQ maps its log into memory, so its RSS also counts page cache. */
const ANONYMOUS: Metric = { name: 'RSS without mapped files', unit: 'MB', better: 'lower' };
export const JAVA_LOAD_METRICS = [RECORD_RATE, CPU_PER_MESSAGE, GENERATOR_CPU, RESIDENT, ANONYMOUS];

type Counts = { readonly sent: number; readonly consumed: number; readonly failed: number };

/** The peer keeps its warm JVM between workloads. lograft's RSS must not include other ones. */
export async function prepareJavaLoad(
  shared: System,
  size: Size,
  nodes: number,
  startClient: (cluster: Cluster, isPeer: boolean) => Promise<JavaProcess>,
): Promise<Prepared> {
  const isPeer = shared.peer.name !== 'lograft' && shared.peer.name !== 'baseline';
  const system = isPeer ? shared : shared.withNodes(nodes);
  const cluster = await system.cluster();
  const client = await startClient(cluster, isPeer);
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
