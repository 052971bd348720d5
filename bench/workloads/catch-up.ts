/** Reads a backlog from the page cache, with one 1 MB fetch in flight per partition. */
import { BACKLOG_RECORD_BYTES, fillTopic } from './backlog.js';
import type { Lane, Window } from '#src/loadgen/jobs.js';
import type { CatchUpJob } from '../generator/jobs.js';
import { awaitSettled, endOffsets } from '../peers/kafka-calls.js';
import { lanePerPartition } from '#src/loadgen/lanes.js';
import {
  CPU_PER_GB,
  ELECTIONS,
  P50,
  P99,
  RECORD_RATE,
  RESIDENT,
  SWITCHES_PER_REQUEST,
  THROUGHPUT,
  measureJob,
} from './measured-run.js';
import type { System } from '../peers/system.js';
import { type Topic, openTopic } from './topic.js';
import {
  type Prepared,
  type RunOutcome,
  type Size,
  type Workload,
  preparedLoad,
  faultsOf,
} from './workload.js';

const PARTITIONS = 6;
const FETCH_BYTES = 1_000_000;
export const KEPT_CONFIGS = { 'retention.bytes': '-1', 'segment.bytes': String(128 * 2 ** 20) };

export const CATCH_UP: Workload = {
  name: 'catch-up',
  id: 'W6',
  key: 'W6',
  title: 'catch-up consume from the page cache, 1 MB fetches',
  durability: 'cached',
  metrics: [
    THROUGHPUT,
    RECORD_RATE,
    P50,
    P99,
    CPU_PER_GB,
    SWITCHES_PER_REQUEST,
    RESIDENT,
    ELECTIONS,
  ],
  prepare,
};

async function prepare(system: System, size: Size): Promise<Prepared> {
  const options = {
    partitions: PARTITIONS,
    durability: CATCH_UP.durability,
    configs: KEPT_CONFIGS,
  };
  const topic = await openTopic(system, CATCH_UP.id, options, (made) =>
    fillTopic(made.cluster, made.name, size.backlogBytes),
  );
  return preparedLoad((window) => readOnce(topic, window), size, topic.close);
}

async function readOnce(topic: Topic, window: Window): Promise<RunOutcome> {
  const { result, values } = await measureJob(topic.cluster, await consumeJobOf(topic, window));
  return { values, faults: faultsOf(result) };
}

/** Reads all of a topic, over and over. */
export async function consumeJobOf(
  { cluster, name }: Topic,
  { warmupMs, measureMs }: Window,
): Promise<CatchUpJob> {
  const views = await awaitSettled(cluster.bootstrap, name);
  const ends = await endOffsets(cluster.bootstrap, name);
  const withEnd = (lane: Lane) => ({ ...lane, endOffset: ends[lane.partition] as number });
  return {
    kind: 'consume',
    topic: name,
    lanes: lanePerPartition(views).map(withEnd),
    fetchBytes: FETCH_BYTES,
    recordBytes: BACKLOG_RECORD_BYTES,
    window: { warmupMs, measureMs },
  };
}
