/**
 * Throughput with a standard client, librdkafka. Its queue is always full, so latency is omitted.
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
const RECORD_BYTES = 100;
const LINGER_MS = 5;

export const RDKAFKA: Workload = {
  name: 'librdkafka',
  id: 'W1c',
  key: 'W1c',
  title: `100 B records through librdkafka, linger ${LINGER_MS} ms`,
  durability: 'cached',
  metrics: [THROUGHPUT, RECORD_RATE, CPU_PER_GB, GENERATOR_CPU, DEVICE_WRITES, RESIDENT, ELECTIONS],
  missing: missingRdkafka,
  prepare,
};

async function prepare(system: System, size: Size): Promise<Prepared> {
  const { durability } = RDKAFKA;
  const configs = boundedConfigs(PARTITIONS);
  const topic = await openTopic(system, RDKAFKA.id, {
    partitions: PARTITIONS,
    durability,
    configs,
  });
  return preparedLoad((window) => runOnce(topic, window), size, topic.close);
}

async function runOnce(
  { cluster, name }: Topic,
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
    recordBytes: RECORD_BYTES,
    lingerMs: LINGER_MS,
    window,
  };
  const { result, values } = await measureJob(cluster, job);
  const after = await endOffsets(bootstrap, name);
  const lost = countFaults(before, after, result.recordsPerPartition);
  return { values, faults: [...faultsOf(result), ...lost] };
}
