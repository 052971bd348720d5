/**
 * Throughput and latency beside NATS JetStream, with one three-replica stream per partition.
 * JetStream takes single messages, so it gets as many in flight as lograft's batches hold.
 */
import { boundedConfigs } from '#src/loadgen/bounded-configs.js';
import type { Address } from '#src/client/address.js';
import type { NatsJob } from '../generator/jobs.js';
import { retry } from '../peers/kafka-calls.js';
import {
  CPU_PER_GB,
  CPU_PER_MILLION,
  DEVICE_WRITES,
  ELECTIONS,
  GENERATOR_CPU,
  P50,
  P99,
  P999,
  RECORD_RATE,
  RESIDENT,
  THROUGHPUT,
  measureJob,
} from './measured-run.js';
import { ALONE, KIB_64, type Load, openLoad } from './produce.js';
import type { Cluster, System } from '../peers/system.js';
import { newTopicName } from './topic.js';
import {
  type Metric,
  type Prepared,
  type RunOutcome,
  type Size,
  type Workload,
  preparedLoad,
  countFaults,
  faultsOf,
} from './workload.js';
import { type StreamInfo, ask } from '../peers/nats-calls.js';
import { nodeNamed } from '../peers/nats.js';

const REPLICAS = 3;
const MACHINE: readonly Metric[] = [GENERATOR_CPU, DEVICE_WRITES, RESIDENT, ELECTIONS];

export const NATS_WORKLOADS: readonly Workload[] = [
  beside(
    'produce-nats',
    'W2n',
    '1 KiB records, 6 x 315 in flight; lograft: in 64 KiB batches',
    KIB_64,
    [THROUGHPUT, RECORD_RATE, CPU_PER_GB, ...MACHINE],
  ),
  beside('latency-nats', 'W5n', 'one 200 B record in flight', ALONE, [
    RECORD_RATE,
    P50,
    P99,
    P999,
    CPU_PER_MILLION,
    ...MACHINE,
  ]),
];

function beside(
  name: string,
  id: string,
  title: string,
  load: Load,
  metrics: readonly Metric[],
): Workload {
  const prepare = (system: System, size: Size): Promise<Prepared> =>
    system.peer.name === 'nats'
      ? openStreams(system, id, load, size)
      : openLoad(system, id, 'cached', load, size);
  return { name, id, key: id, title, durability: 'cached', metrics, beside: 'nats', prepare };
}

async function openStreams(system: System, id: string, load: Load, size: Size): Promise<Prepared> {
  const cluster = await system.cluster();
  const base = newTopicName(id);
  const names = Array.from({ length: load.partitions }, (_, i) => `${base}-${i}`);
  const close = async (): Promise<void> => {
    for (const name of names) await askAny(cluster, `STREAM.DELETE.${name}`);
  };
  const maxBytes = Number(boundedConfigs(load.partitions)['retention.bytes']);
  for (const name of names) await createStream(cluster, name, maxBytes);
  return preparedLoad((window) => runOnce(cluster, names, load, window), size, close);
}

async function createStream(cluster: Cluster, name: string, maxBytes: number): Promise<void> {
  const config = { name, subjects: [name], storage: 'file', num_replicas: REPLICAS };
  await retry(`the stream ${name}`, () =>
    askAny(cluster, `STREAM.CREATE.${name}`, { ...config, max_bytes: maxBytes, discard: 'old' }),
  );
}

async function runOnce(
  cluster: Cluster,
  names: readonly string[],
  { inFlight, recordsPerBatch, recordBytes }: Load,
  window: NatsJob['window'],
): Promise<RunOutcome> {
  const before = await infosOf(cluster, names);
  const lanes = before.map(({ cluster: group }, i) => ({
    subject: names[i] as string,
    address: cluster.bootstrap[nodeNamed(group?.leader ?? '')] as Address,
  }));
  const job: NatsJob = {
    kind: 'nats',
    lanes,
    inFlight: inFlight * recordsPerBatch,
    recordBytes,
    window,
  };
  const { result, values } = await measureJob(cluster, job);
  const after = await infosOf(cluster, names);
  const ends = (infos: readonly StreamInfo[]): number[] => infos.map((it) => it.state.last_seq);
  const lost = countFaults(ends(before), ends(after), result.recordsPerPartition);
  return { values, faults: [...faultsOf(result), ...lost] };
}

/** Once each has a leader and its replicas are current. */
function infosOf(cluster: Cluster, names: readonly string[]): Promise<StreamInfo[]> {
  return Promise.all(
    names.map((name) =>
      retry(`all of ${name}`, async () => {
        const info = await askAny<StreamInfo>(cluster, `STREAM.INFO.${name}`);
        const { leader, replicas = [] } = info.cluster ?? {};
        const isWell = replicas.length === REPLICAS - 1 && replicas.every((it) => it.current);
        if (leader === undefined || !isWell) throw new Error(JSON.stringify(info.cluster));
        return info;
      }),
    ),
  );
}

function askAny<T>(cluster: Cluster, api: string, body?: object): Promise<T> {
  return ask<T>(cluster.bootstrap[0] as Address, api, body);
}
