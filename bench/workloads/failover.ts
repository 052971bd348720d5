/**
 * Kills or pauses the leader of partition 0 and measures how long each partition's producer waits
 * for an acknowledgement. The node is restored after each run.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { GeneratorProcess } from '../generator/generator-process.js';
import type { JobResult } from '#src/loadgen/jobs.js';
import type { FailoverJob } from '../generator/jobs.js';
import { awaitInSync, endOffsets } from '../peers/kafka-calls.js';
import type { Cluster, System } from '../peers/system.js';
import { median } from '../reporting/report.js';
import { type Topic, openTopic } from './topic.js';
import {
  type Metric,
  type Prepared,
  type RunOutcome,
  type Size,
  type Workload,
  faultsOf,
} from './workload.js';

const PARTITIONS = 64;
const RECORD_BYTES = 1024;
/** Load goes on this long before the kill. */
const BEFORE_KILL_MS = 300;

/** The maximum covers all partitions; the percentiles cover those the node led. */
export const LONGEST_GAP: Metric = { name: 'longest pause', unit: 'ms', better: 'lower' };
export const MEDIAN_GAP: Metric = { name: 'median pause', unit: 'ms', better: 'lower' };
const SLOW_GAP: Metric = { name: 'p99 pause', unit: 'ms', better: 'lower' };
const SLOW_SHARE = 0.99;

type Blow = {
  /** Returns what brings the node back. */
  readonly strike: (cluster: Cluster, nodeId: number) => () => Promise<void>;
  readonly answerMsMax: number;
};

const KILL: Blow = {
  strike: (cluster, nodeId) => {
    cluster.kill(nodeId);
    return () => cluster.restart(nodeId);
  },
  // A killed node's connections close immediately, so no short timeout is needed.
  answerMsMax: 30_000,
};

const PAUSE: Blow = {
  strike: (cluster, nodeId) => {
    const goOn = cluster.pause(nodeId);
    return () => Promise.resolve(goOn());
  },
  answerMsMax: 250,
};

const ID = 'W8';

export const FAILOVERS: readonly Workload[] = [
  failover('failover-kill', 'W8', 'kill -9 of a leader, time without acknowledgements', KILL),
  failover(
    'failover-pause',
    'W8-stop',
    'SIGSTOP of a leader, time without acknowledgements',
    PAUSE,
  ),
  again(
    'failover-repeated',
    'W8-50',
    'repeated kill -9 of a leader, time without acknowledgements',
  ),
];

function failover(name: string, key: string, title: string, blow: Blow): Workload {
  const run = async (topic: Topic, { afterKillMs }: Size): Promise<RunOutcome> => {
    const { gapsMs, ledMs, faults } = await strikeOnce(topic, blow, afterKillMs);
    const values = { [LONGEST_GAP.name]: Math.max(...gapsMs), [MEDIAN_GAP.name]: median(ledMs) };
    return { values, faults };
  };
  return { ...workload(run), name, key, title, metrics: [LONGEST_GAP, MEDIAN_GAP] };
}

/** Repeats the kill to expose the tail. Kafka is omitted: each failover takes it ten seconds. */
function again(name: string, key: string, title: string): Workload {
  const run = async (topic: Topic, { afterKillMs, kills }: Size): Promise<RunOutcome> => {
    const ledMs: number[] = [];
    const faults: string[] = [];
    for (let kill = 1; kill <= kills; kill++) {
      const struck = await strikeOnce(topic, KILL, afterKillMs);
      ledMs.push(...struck.ledMs);
      faults.push(...struck.faults.map((fault) => `kill ${kill}: ${fault}`));
    }
    ledMs.sort((a, b) => a - b);
    const slow = ledMs[Math.floor(ledMs.length * SLOW_SHARE)] as number;
    return { values: { [MEDIAN_GAP.name]: median(ledMs), [SLOW_GAP.name]: slow }, faults };
  };
  const metrics = [MEDIAN_GAP, SLOW_GAP];
  return { ...workload(run), name, key, title, metrics, isAlone: true, rounds: 1 };
}

function workload(
  run: (topic: Topic, size: Size) => Promise<RunOutcome>,
): Pick<Workload, 'id' | 'durability' | 'prepare'> {
  const durability = 'cached';
  const prepare = async (system: System, size: Size): Promise<Prepared> => {
    const partitions = Math.min(PARTITIONS, size.partitionsMax);
    const topic = await openTopic(system, ID, { partitions, durability, configs: {} });
    return { run: () => run(topic, size), close: topic.close };
  };
  return { id: ID, durability, prepare };
}

type Struck = {
  /** Of each partition. */
  readonly gapsMs: readonly number[];
  /** Of those that the struck node led. */
  readonly ledMs: readonly number[];
  readonly faults: readonly string[];
};

async function strikeOnce(
  { cluster, name: topic }: Topic,
  { strike, answerMsMax }: Blow,
  settleMs: number,
): Promise<Struck> {
  const { bootstrap } = cluster;
  const views = await awaitInSync(bootstrap, topic);
  const victim = views[0]?.leaderId as number;
  const before = await endOffsets(bootstrap, topic);
  const job: FailoverJob = {
    kind: 'failover',
    // A paused node would not respond to Metadata either.
    bootstrap: bootstrap.filter((_, i) => i + 1 !== victim),
    topic,
    partitions: views.length,
    recordBytes: RECORD_BYTES,
    settleMs,
    answerMsMax,
  };
  let killing: Promise<void> | null = null;
  const remedies: (() => Promise<void>)[] = [];
  const generator = new GeneratorProcess(job, () => {
    killing ??= sleep(BEFORE_KILL_MS).then(() => {
      remedies.push(strike(cluster, victim));
      generator.notifyKilled();
    });
  });
  const result = await generator.result;
  // Query the survivors: the restored node may briefly act as a stale leader.
  const after = await endOffsets(job.bootstrap, topic);
  for (const bringBack of remedies) await bringBack();
  await awaitInSync(bootstrap, topic);
  const led = views.filter(({ leaderId }) => leaderId === victim);
  const { gapsMs } = result;
  const ledMs = led.map(({ partition }) => gapsMs[partition] as number);
  return { gapsMs, ledMs, faults: [...faultsOf(result), ...lossFaults(result, before, after)] };
}

/** A record that was sent twice may be there twice; one that was acknowledged must be there. */
function lossFaults(
  result: JobResult,
  before: readonly number[],
  after: readonly number[],
): string[] {
  return result.recordsPerPartition.flatMap((count, i) => {
    const grown = (after[i] ?? 0) - (before[i] ?? 0);
    return grown >= count ? [] : [`partition ${i}: ${count} acknowledged, only ${grown} kept`];
  });
}
