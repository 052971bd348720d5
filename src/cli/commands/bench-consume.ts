/**
 * `lograft bench consume [topic]`: reads a topic repeatedly at full speed, with one connection and
 * one fetch in flight per partition. Only complete batches in offset order count.
 */
import type { LocateOptions } from '../cluster/locate.js';
import type { KafkaClient } from '../../client/client.js';
import { LograftError } from '../../base/errors.js';
import { runConsume } from '../../loadgen/consume-job.js';
import type { ConsumeLane, ProduceJob } from '../../loadgen/jobs.js';
import { lanePerPartition, producerPerPartition } from '../../loadgen/lanes.js';
import {
  counted,
  reportLoad,
  shapeOf,
  untilSignal,
  progressEvents,
  throwIfDenied,
} from '../bench/load-report.js';
import {
  lookUp,
  type LoadTopic,
  offsetsOf,
  type TopicOptions,
  withTopic,
} from '../bench/load-topic.js';
import { runProduce } from '../../loadgen/produce-job.js';
import { recordsThatFit } from '../../loadgen/requests.js';
import type { IsolationLevel } from '../../records/batch-filter.js';
import { usage } from '../options.js';
import { EXIT, formatBytes, type Output } from '../output.js';
import { commandSecurity } from '../security/command-security.js';
import { withClient } from '../with-client.js';

export type BenchConsumeOptions = LocateOptions &
  TopicOptions & {
    readonly fetchBytes: number;
    readonly isolation?: IsolationLevel;
    readonly seconds?: number;
    readonly warmup?: number;
    readonly records?: number;
    /** Total size and record size of the data written to the temporary topic. */
    readonly fillBytes?: number;
    readonly recordBytes?: number;
  };

const PARTITIONS = 6;
const SECONDS = 10;
const WARMUP_SECONDS = 1;
const MS_PER_S = 1e3;
const MIB = 2 ** 20;
const FILL_BYTES = 256 * MIB;
const RECORD_BYTES = 1024;
const FILL_BATCH_BYTES = 64 * 1024;
/** Disables retention, so that the backlog survives the run. */
const NO_RETENTION = { 'retention.bytes': '-1', 'retention.ms': '-1' };

export async function benchConsume(
  output: Output,
  named: string | undefined,
  options: BenchConsumeOptions,
): Promise<number> {
  validateOptions(named, options);
  const defaults = { partitions: PARTITIONS, configs: () => NO_RETENTION };
  return withClient(options, (client) =>
    untilSignal((signal) =>
      withTopic(client, output, named, options, defaults, async (topic) => {
        if (named === undefined) await fill(output, topic, options, signal);
        return signal.aborted ? EXIT.failed : read(output, client, topic, options, signal);
      }),
    ),
  );
}

function validateOptions(named: string | undefined, options: BenchConsumeOptions): void {
  const { records, seconds, warmup, fillBytes, recordBytes } = options;
  if (records !== undefined && (seconds ?? warmup) !== undefined) {
    throw usage(`--records ${records}: cannot be combined with --seconds or --warmup`);
  }
  const option = fillBytes === undefined ? '--record-bytes' : '--fill-bytes';
  if (named !== undefined && (fillBytes ?? recordBytes) !== undefined) {
    throw usage(
      `${option}: applies only to a temporary topic, not to ${named}`,
      'omit the topic to use a temporary one',
    );
  }
}

async function fill(
  output: Output,
  topic: LoadTopic,
  options: BenchConsumeOptions,
  signal: AbortSignal,
): Promise<void> {
  const { fillBytes = FILL_BYTES, recordBytes = RECORD_BYTES } = options;
  const lanes = producerPerPartition(topic.partitions);
  const records = Math.max(1, Math.ceil(fillBytes / recordBytes / lanes.length));
  const recordsPerBatch = Math.min(recordsThatFit(FILL_BATCH_BYTES, recordBytes), records);
  const job: ProduceJob = {
    kind: 'produce',
    security: commandSecurity(),
    topic: topic.name,
    lanes,
    inFlight: 4,
    recordsPerBatch,
    recordBytes,
    window: { warmupMs: 0, measureMs: 0 },
    batchesMax: Math.ceil(records / recordsPerBatch),
  };
  const events = { onWindow: () => undefined };
  const relocate = () => Promise.reject(new Error('a topic that is being filled must not move'));
  const work = runProduce(job, events, { relocate, signal });
  const { faults } = await output.progress(() => `writing ${formatBytes(fillBytes)}`, work);
  throwIfDenied(faults, job.topic);
  const [fault] = Object.entries(faults);
  if (fault !== undefined) {
    throw new LograftError('STORAGE_FAILED', `${topic.name} could not be filled: ${fault[0]}`);
  }
}

async function read(
  output: Output,
  client: KafkaClient,
  topic: LoadTopic,
  options: BenchConsumeOptions,
  signal: AbortSignal,
): Promise<number> {
  const { fetchBytes, records } = options;
  const isReadCommitted = options.isolation !== 'read_uncommitted';
  const starts = await offsetsOf(client, topic, 'earliest');
  const ends = await offsetsOf(client, topic, 'latest', isReadCommitted);
  const lanesOf = ({ partitions }: LoadTopic): ConsumeLane[] =>
    lanePerPartition(partitions)
      .map((lane, i) => ({ ...lane, startOffset: starts[i] ?? 0, endOffset: ends[i] ?? 0 }))
      .filter(({ startOffset, endOffset }) => startOffset < endOffset);
  const lanes = lanesOf(topic);
  if (lanes.length === 0) {
    const hint = `\`lograft bench produce ${topic.name}\` writes some`;
    throw new LograftError('NOT_FOUND', `${topic.name} has no records to read`, hint);
  }
  const job = {
    kind: 'consume' as const,
    security: commandSecurity(),
    topic: topic.name,
    lanes,
    fetchBytes,
    mayHaveGaps: true,
    isReadCommitted,
    window: {
      warmupMs: (options.warmup ?? WARMUP_SECONDS) * MS_PER_S,
      measureMs: (options.seconds ?? SECONDS) * MS_PER_S,
    },
    ...(records === undefined ? {} : { recordsMax: records }),
  };
  const relocate = async (index: number): Promise<ConsumeLane> =>
    lanesOf(await lookUp(client, topic.name))[index] as ConsumeLane;
  const events = progressEvents(output, ({ bytes }) => bytes);
  const result = await runConsume(job, events, { relocate, signal });
  throwIfDenied(result.faults, job.topic);
  const backlog = starts.reduce((sum, start, i) => sum + (ends[i] ?? 0) - start, 0);
  const done = result.recordsPerPartition.reduce((sum, count) => sum + count, 0);
  const partitions = topic.partitions.length;
  return reportLoad(output, {
    result,
    bytes: result.bytes,
    isSpinning: false,
    setting: {
      topic: topic.name,
      partitions,
      replicas: topic.replicas,
      connections: lanes.length,
      fetchBytes,
      backlogRecords: backlog,
      readRecords: done,
    },
    headline:
      `${topic.name}: ${shapeOf(topic)}, ${counted(lanes.length, 'connection')}, ` +
      `fetches of ${formatBytes(fetchBytes)}`,
    outcome: `${done} records read in all, of a backlog of ${backlog}`,
    faults: done === 0 ? ['nothing was read'] : [],
  });
}
