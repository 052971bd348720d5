/**
 * Closed-loop produce workloads, varying in record size, batch size, concurrency and durability.
 */
import { boundedConfigs } from '#src/loadgen/bounded-configs.js';
import type { ProduceLane } from '#src/loadgen/jobs.js';
import type { FollowingJob } from '../generator/jobs.js';
import { awaitSettled, endOffsets } from '../peers/kafka-calls.js';
import { producerLanes } from '#src/loadgen/lanes.js';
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
  SUSTAINED,
  SWITCHES_PER_REQUEST,
  THROUGHPUT,
  measureJob,
} from './measured-run.js';
import { faultsOfFollowing } from './following.js';
import type { Durability, System } from '../peers/system.js';
import { type Topic, openTopic } from './topic.js';
import {
  type Metric,
  type Prepared,
  type RunOutcome,
  type Size,
  type Values,
  type Workload,
  preparedLoad,
} from './workload.js';

export type Load = {
  readonly partitions: number;
  /** Null: one to the leader of each partition. */
  readonly connections: number | null;
  /** Requests that each connection keeps in flight. */
  readonly inFlight: number;
  readonly recordsPerBatch: number;
  readonly recordBytes: number;
};

const MACHINE: readonly Metric[] = [
  SWITCHES_PER_REQUEST,
  GENERATOR_CPU,
  DEVICE_WRITES,
  RESIDENT,
  ELECTIONS,
];
export const BULK: readonly Metric[] = [THROUGHPUT, RECORD_RATE, P50, P99, CPU_PER_GB, ...MACHINE];
const SINGLE: readonly Metric[] = [RECORD_RATE, P50, P99, P999, CPU_PER_MILLION, ...MACHINE];

const SIX = { partitions: 6, connections: null };
/** So many records make a batch just below 64 KiB, or one of about 1 MB. */
const KIB_64_OF_100 = { ...SIX, inFlight: 5, recordsPerBatch: 590, recordBytes: 100 };
const MB_OF_100 = { ...SIX, inFlight: 2, recordsPerBatch: 9_000, recordBytes: 100 };
export const KIB_64: Load = { ...SIX, inFlight: 5, recordsPerBatch: 63, recordBytes: 1024 };
const MB = { ...SIX, inFlight: 2, recordsPerBatch: 1_000, recordBytes: 1024 };
const RECORD = { partitions: 6, recordsPerBatch: 1, recordBytes: 1024 };
export const SIXTEEN: Load = { ...RECORD, connections: 16, inFlight: 1 };
const HUNDRED: Load = { ...RECORD, connections: 100, inFlight: 5 };
export const ALONE: Load = {
  ...RECORD,
  partitions: 1,
  connections: 1,
  inFlight: 1,
  recordBytes: 200,
};
/** As many requests in flight as a broker could want, whatever the number of partitions. */
const MANY: Load = { ...KIB_64, partitions: 64, connections: 64, inFlight: 1 };
const ONE_PARTITION: Load = { ...KIB_64, partitions: 1, connections: 6 };

const BATCHES = '64 KiB batches of 1 KiB records';

export const PRODUCE_WORKLOADS: readonly Workload[] = [
  produce(
    'small-records-64k',
    'W1-64k',
    '64 KiB batches of 100 B records',
    'cached',
    KIB_64_OF_100,
    BULK,
  ),
  produce('small-records-1m', 'W1-1m', '1 MB batches of 100 B records', 'cached', MB_OF_100, BULK),
  produce('produce-64k', 'W2-64k', BATCHES, 'cached', KIB_64, BULK),
  produce('produce-1m', 'W2-1m', '1 MB batches of 1 KiB records', 'cached', MB, BULK),
  forAMinute(
    produce('produce-sustained', 'W2-60s', `${BATCHES}, for 60 s`, 'cached', KIB_64, [
      THROUGHPUT,
      SUSTAINED,
      P50,
      P99,
      CPU_PER_GB,
      ...MACHINE,
    ]),
  ),
  produce(
    'single-record',
    'W3-16x1',
    'one 1 KiB record per request, 16 x 1 in flight',
    'cached',
    SIXTEEN,
    SINGLE,
  ),
  produce(
    'single-record-pipelined',
    'W3-100x5',
    'one 1 KiB record per request, 100 x 5 in flight',
    'cached',
    HUNDRED,
    SINGLE,
  ),
  produce('produce-64k-synced', 'W4-6', BATCHES, 'synced', KIB_64, BULK),
  produce(
    'synced-partitions-1',
    'W4-1',
    `${BATCHES}, 1 partition, 6 x 5 in flight`,
    'synced',
    ONE_PARTITION,
    BULK,
  ),
  ...[64, 256, 1_000].map((partitions) => {
    const title = `${BATCHES}, ${partitions} partitions, 64 x 1 in flight`;
    return produce(
      `synced-partitions-${partitions}`,
      `W4-${partitions}`,
      title,
      'synced',
      { ...MANY, partitions },
      BULK,
    );
  }),
  produce(
    'single-record-synced',
    'W4-100x5',
    'one 1 KiB record per request, 100 x 5 in flight',
    'synced',
    HUNDRED,
    SINGLE,
  ),
  produce('latency-synced', 'W4-1x1', 'one 200 B record in flight', 'synced', ALONE, SINGLE),
  produce('latency', 'W5', 'one 200 B record in flight', 'cached', ALONE, SINGLE),
];

function produce(
  name: string,
  key: string,
  title: string,
  durability: Durability,
  load: Load,
  metrics: readonly Metric[],
): Workload {
  const id = key.split('-')[0] as string;
  const prepare = (system: System, size: Size): Promise<Prepared> =>
    openLoad(system, id, durability, load, size);
  return { name, id, key, title, durability, metrics, prepare };
}

function forAMinute(workload: Workload): Workload {
  const prepare = (system: System, size: Size): Promise<Prepared> =>
    workload.prepare(system, { ...size, measureMs: size.sustainedMs });
  return { ...workload, prepare };
}

/** Creates a topic for the load. Each run is checked against the log. */
export async function openLoad(
  system: System,
  id: string,
  durability: Durability,
  load: Load,
  size: Size,
): Promise<Prepared> {
  const partitions = Math.min(load.partitions, size.partitionsMax);
  const configs = boundedConfigs(partitions);
  const topic = await openTopic(system, id, { partitions, durability, configs });
  return preparedLoad((window) => runOnce(topic, load, durability, window), size, topic.close);
}

async function runOnce(
  topic: Topic,
  load: Load,
  durability: Durability,
  window: FollowingJob['window'],
): Promise<RunOutcome> {
  const { cluster, name } = topic;
  const { connections, inFlight, recordsPerBatch, recordBytes } = load;
  const lanes = await lanesOf(topic, load);
  const before = await endOffsets(cluster.bootstrap, name);
  const job: FollowingJob = {
    kind: 'produce',
    topic: name,
    lanes,
    security: cluster.bootstrap[0]?.security,
    inFlight,
    recordsPerBatch,
    recordBytes,
    ...{ window, batchesMax: null, route: { bootstrap: cluster.bootstrap, connections } },
  };
  const measured = await measureJob(cluster, job);
  const after = await endOffsets(cluster.bootstrap, name);
  const { values, result } = measured;
  const faults = faultsOfFollowing(result, recordsPerBatch, before, after);
  const notSynced = durability === 'synced' ? syncFaults(values, result.records * recordBytes) : [];
  return { values, faults: [...faults, ...notSynced] };
}

/**
 * Checks that acknowledged data reached the device. A majority writes it at least twice, but only
 * once is required, because some records were written before the window opened.
 */
export function syncFaults(values: Values, acknowledgedBytes: number): string[] {
  const written = values[DEVICE_WRITES.name];
  const acknowledged = acknowledgedBytes / 1e6;
  if (written === undefined || written >= acknowledged) return [];
  const [a, w] = [acknowledged, written].map((megabytes) => megabytes.toFixed(3));
  return [`${a} MB acknowledged as synced, the block device was given ${w} MB`];
}

async function lanesOf({ cluster, name }: Topic, { connections }: Load): Promise<ProduceLane[]> {
  return producerLanes(await awaitSettled(cluster.bootstrap, name), connections);
}
