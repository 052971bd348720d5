/**
 * `lograft bench produce|latency [topic]`: sends pre-encoded batches to any Kafka-compatible
 * cluster. Every request counts as acknowledged or as a named error, and the command fails if the
 * log grew by fewer records than were acknowledged.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { LocateOptions } from '../cluster/locate.js';
import type { KafkaClient } from '../../client/client.js';
import { boundedConfigs } from '../../loadgen/bounded-configs.js';
import type { ProduceJob, ProduceLane } from '../../loadgen/jobs.js';
import { producerPerPartition, spreadLanes } from '../../loadgen/lanes.js';
import {
  counted,
  reportLoad,
  shapeOf,
  untilSignal,
  progressEvents,
  throwIfDenied,
} from '../bench/load-report.js';
import {
  durabilityOf,
  lookUp,
  type LoadTopic,
  offsetsOf,
  type TopicDefaults,
  type TopicOptions,
  withTopic,
} from '../bench/load-topic.js';
import { runProduce } from '../../loadgen/produce-job.js';
import { batchBytesOf, recordsThatFit } from '../../loadgen/requests.js';
import { usage } from '../options.js';
import { formatBytes, type Output } from '../output.js';
import { commandSecurity } from '../security/command-security.js';
import { withClient } from '../with-client.js';

export type BenchProduceOptions = LocateOptions &
  TopicOptions & {
    readonly recordBytes: number;
    readonly batchBytes: number;
    readonly connections?: number;
    readonly inFlight?: number;
    readonly acks: -1 | 1;
    readonly seconds?: number;
    readonly warmup?: number;
    readonly records?: number;
    /** Total records per second. Without it the load is a closed loop. */
    readonly rate?: number;
  };

type LoadDefaults = {
  readonly partitions: number;
  readonly inFlight: number;
  /** One connection to the leader of partition 0; else one to the leader of each partition. */
  readonly isOneLane: boolean;
};

type Load = BenchProduceOptions & Pick<LoadDefaults, 'inFlight' | 'isOneLane'>;

/** An open loop does not wait for responses; this only bounds its memory. */
const IN_FLIGHT_OPEN = 100;
const SECONDS = 10;
const WARMUP_SECONDS = 1;
const GROWN_TIMEOUT_MS = 5_000;
const GROWN_POLL_MS = 50;
const MS_PER_S = 1e3;
const MIB = 2 ** 20;
/** The default `max.message.bytes`. */
const BATCH_BYTES_DEFAULT = MIB + 12;
/** Each in-flight request has its own buffer. */
const REQUESTS_BYTES_MAX = 1024 * MIB;

export function benchProduce(
  output: Output,
  topic: string | undefined,
  options: BenchProduceOptions,
): Promise<number> {
  return load(output, topic, options, { partitions: 6, inFlight: 5, isOneLane: false });
}

export function benchLatency(
  output: Output,
  topic: string | undefined,
  options: BenchProduceOptions,
): Promise<number> {
  return load(output, topic, options, { partitions: 1, inFlight: 1, isOneLane: true });
}

async function load(
  output: Output,
  named: string | undefined,
  given: BenchProduceOptions,
  preset: LoadDefaults,
): Promise<number> {
  const inFlight = given.rate === undefined ? preset.inFlight : IN_FLIGHT_OPEN;
  const options = { inFlight, isOneLane: preset.isOneLane, ...given };
  if (options.records !== undefined) rejectDurations(options);
  const batchBytes = batchBytesOf(recordsPerBatchOf(options), options.recordBytes);
  const large = batchBytes > BATCH_BYTES_DEFAULT ? { 'max.message.bytes': String(batchBytes) } : {};
  const defaults: TopicDefaults = {
    partitions: preset.partitions,
    configs: (count) => ({ ...boundedConfigs(count), ...large }),
  };
  return withClient(options, (client) =>
    untilSignal((signal) =>
      withTopic(client, output, named, options, defaults, (topic) =>
        loadTopic(output, client, topic, options, signal),
      ),
    ),
  );
}

function rejectDurations({ seconds, warmup, records }: BenchProduceOptions): void {
  const text = `--records ${records}: cannot be combined with`;
  if (seconds !== undefined) throw usage(`${text} --seconds`);
  if (warmup !== undefined) throw usage(`${text} --warmup`);
}

function recordsPerBatchOf({ batchBytes, recordBytes }: BenchProduceOptions): number {
  return recordsThatFit(batchBytes, recordBytes);
}

async function loadTopic(
  output: Output,
  client: KafkaClient,
  topic: LoadTopic,
  options: Load,
  signal: AbortSignal,
): Promise<number> {
  const { recordBytes } = options;
  const job = jobOf(topic, options);
  const durability = await durabilityOf(client, topic.name);
  const before = await offsetsOf(client, topic, 'latest');
  const events = progressEvents(output, ({ records }) => records * recordBytes);
  const relocate = async (index: number): Promise<ProduceLane> => {
    const lane = lanesOf(await lookUp(client, topic.name), options)[index];
    if (lane === undefined) throw new Error('fewer lanes than before');
    return lane;
  };
  const result = await runProduce(job, events, { relocate, signal });
  throwIfDenied(result.faults, job.topic);
  const acknowledged = result.recordsPerPartition.reduce((sum, count) => sum + count, 0);
  const grown = await growthOf(client, topic, before, acknowledged);
  const connections = job.lanes.length;
  const acks = job.acks === 1 ? '1' : 'all';
  const shape = `${shapeOf(topic)}, acks=${acks}, ${durability}`;
  const { rate, inFlight } = options;
  const loop =
    rate === undefined
      ? `${counted(connections, 'connection')} x ${inFlight} in flight`
      : `${rate} records/s over ${counted(connections, 'connection')}`;
  return reportLoad(output, {
    result,
    bytes: result.records * recordBytes,
    isSpinning: rate !== undefined,
    setting: {
      topic: topic.name,
      partitions: topic.partitions.length,
      replicas: topic.replicas,
      acks,
      durability,
      connections,
      inFlight,
      recordsPerRequest: job.recordsPerBatch,
      recordBytes,
      ratePerSecond: rate ?? null,
      acknowledgedRecords: acknowledged,
      grownRecords: grown,
    },
    headline:
      `${topic.name}: ${shape}, ${loop}, ` + `${job.recordsPerBatch} x ${recordBytes} B a request`,
    outcome: `${acknowledged} records acknowledged in all; the log grew by ${grown}`,
    faults: [
      ...(acknowledged === 0 ? ['nothing was acknowledged'] : []),
      ...(grown >= acknowledged ? [] : [`the log grew by ${grown} records only`]),
    ],
  });
}

/** Polls, because with acks=1 the high watermark can trail the last acknowledgement. */
async function growthOf(
  client: KafkaClient,
  topic: LoadTopic,
  before: readonly number[],
  expected: number,
): Promise<number> {
  const deadline = performance.now() + GROWN_TIMEOUT_MS;
  for (;;) {
    const after = await offsetsOf(client, topic, 'latest');
    const grown = after.reduce((sum, end, i) => sum + end - (before[i] ?? 0), 0);
    if (grown >= expected || performance.now() > deadline) return grown;
    await sleep(GROWN_POLL_MS);
  }
}

function jobOf(topic: LoadTopic, options: Load): ProduceJob {
  const { inFlight, recordBytes, acks, rate, records } = options;
  const lanes = lanesOf(topic, options);
  const share = records === undefined ? Infinity : Math.ceil(records / lanes.length);
  const recordsPerBatch = Math.min(recordsPerBatchOf(options), share);
  const requestsBytes = lanes.length * inFlight * batchBytesOf(recordsPerBatch, recordBytes);
  if (requestsBytes > REQUESTS_BYTES_MAX) {
    throw usage(
      `${counted(lanes.length, 'connection')} x ${inFlight} in flight would keep ` +
        `${formatBytes(requestsBytes)} of requests in memory`,
      `at most ${formatBytes(REQUESTS_BYTES_MAX)}: fewer --connections or --in-flight, ` +
        'or a smaller --batch-bytes',
    );
  }
  return {
    kind: 'produce',
    security: commandSecurity(),
    topic: topic.name,
    lanes,
    inFlight,
    recordsPerBatch,
    recordBytes,
    acks,
    window: {
      warmupMs: (options.warmup ?? WARMUP_SECONDS) * MS_PER_S,
      measureMs: (options.seconds ?? SECONDS) * MS_PER_S,
    },
    batchesMax: records === undefined ? null : Math.ceil(share / recordsPerBatch),
    ...(rate === undefined ? {} : { requestsPerSecond: rate / recordsPerBatch }),
  };
}

function lanesOf({ partitions }: LoadTopic, options: Load): ProduceLane[] {
  const { connections, isOneLane } = options;
  if (connections === undefined) {
    return producerPerPartition(isOneLane ? partitions.slice(0, 1) : partitions);
  }
  const leaders = new Set(partitions.map(({ leader }) => `${leader?.host}:${leader?.port}`)).size;
  if (connections < leaders) {
    throw usage(
      `--connections ${connections}: ${leaders} brokers lead a partition each`,
      `expected at least ${leaders}, one to each of them`,
    );
  }
  return spreadLanes(partitions, connections);
}
