/**
 * Throughput with a standard client, librdkafka. Its queue is always full, so latency is omitted.
 * Throughput and CPU per GB count values before compression.
 */
import { boundedConfigs } from '#src/loadgen/bounded-configs.js';
import type { RdkafkaJob } from '../generator/jobs.js';
import { awaitSettled, endOffsets } from '../peers/kafka-calls.js';
import {
  CPU_PER_GB,
  DEVICE_WRITES,
  ELECTIONS,
  GENERATOR_CPU,
  RECORD_RATE,
  RESIDENT,
  THROUGHPUT,
  measureJob,
} from './measured-run.js';
import { missingRdkafka, rdkafkaProgram } from '../generator/rdkafka-program.js';
import type { System } from '../peers/system.js';
import { type Topic, openTopic } from './topic.js';
import {
  type Prepared,
  type RunOutcome,
  type Size,
  type Workload,
  preparedLoad,
  countFaults,
  faultsOf,
} from './workload.js';

const PARTITIONS = 6;
const LINGER_MS = 5;
const DURABILITY = 'cached';
const METRICS = [
  THROUGHPUT,
  RECORD_RATE,
  CPU_PER_GB,
  GENERATOR_CPU,
  DEVICE_WRITES,
  RESIDENT,
  ELECTIONS,
];

type Load = Pick<RdkafkaJob, 'recordBytes' | 'codec'>;

export const RDKAFKA_WORKLOADS: readonly Workload[] = [
  rdkafka('librdkafka', 'W1c', `100 B records through librdkafka, linger ${LINGER_MS} ms`, {
    recordBytes: 100,
    codec: null,
  }),
  ...(['lz4', 'zstd'] as const).map((codec) => {
    const title = `1 KiB records through librdkafka with ${codec}, and a consumer`;
    return rdkafka(`librdkafka-${codec}`, `W2c-${codec}`, title, { recordBytes: 1024, codec });
  }),
];

function rdkafka(name: string, key: string, title: string, load: Load): Workload {
  const id = key.split('-')[0] as string;
  const prepare = async (system: System, size: Size): Promise<Prepared> => {
    const topic = await openTopic(system, id, {
      partitions: PARTITIONS,
      durability: DURABILITY,
      configs: boundedConfigs(PARTITIONS),
    });
    return preparedLoad((window) => runOnce(topic, load, window), size, topic.close);
  };
  const missing = missingRdkafka;
  return { name, id, key, title, durability: DURABILITY, metrics: METRICS, missing, prepare };
}

async function runOnce(
  { cluster, name }: Topic,
  load: Load,
  window: RdkafkaJob['window'],
): Promise<RunOutcome> {
  const { bootstrap } = cluster;
  await awaitSettled(bootstrap, name);
  const before = await endOffsets(bootstrap, name);
  const job: RdkafkaJob = {
    kind: 'rdkafka',
    program: rdkafkaProgram(),
    bootstrap,
    topic: name,
    partitions: PARTITIONS,
    ...load,
    lingerMs: LINGER_MS,
    window,
  };
  const { result, values } = await measureJob(cluster, job);
  const after = await endOffsets(bootstrap, name);
  const lost = countFaults(before, after, result.recordsPerPartition);
  return { values, faults: [...faultsOf(result), ...lost] };
}
