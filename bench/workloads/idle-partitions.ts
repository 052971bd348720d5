/**
 * Measures the cost of idle partitions. Each round runs the same load without and with them, then
 * measures CPU usage with no load. A separate workload times the restart of a node that holds them.
 */
import {
  CPU_PER_MILLION,
  ELECTIONS,
  P50,
  P99,
  RECORD_RATE,
  RESIDENT,
  SWITCHES_PER_REQUEST,
  keptOf,
} from './measured-run.js';
import { coresTaken, largestResidentBytes } from '../machine/proc.js';
import { awaitInSync, awaitSettled } from '../peers/kafka-calls.js';
import { SIXTEEN, openLoad } from './produce.js';
import { IDLE_CPU } from './start.js';
import type { System } from '../peers/system.js';
import { openTopic, type Topic } from './topic.js';
import type { Metric, Prepared, RunOutcome, Size, Workload } from './workload.js';

const ID = 'W7';
const PERCENT = 100;
const MB = 1e6;
const RESTARTED_NODE = 3;

export const KEPT: Metric = { name: 'share of the baseline rate', unit: '%', better: 'higher' };
const CREATED: Metric = { name: 'created, with all leaders', unit: 'ms', better: 'lower' };
const RESTART: Metric = { name: 'restart, until in sync', unit: 'ms', better: 'lower' };

export const IDLE_PARTITIONS: readonly Workload[] = [
  beside('W7', 1_000),
  // Apache Kafka would take longer to make them than everything else here together.
  { ...beside('W7-10000', 10_000), isAlone: true },
  restart('W7-restart', 10_000),
];

function beside(key: string, count: number): Workload {
  const prepare = async (system: System, size: Size): Promise<Prepared> => {
    const load = await openLoad(system, ID, 'cached', SIXTEEN, size);
    const partitions = Math.min(count, size.partitionsMax);
    return { ...load, run: () => runPair(system, load, partitions, size) };
  };
  return {
    name: `idle-partitions-${count}`,
    id: ID,
    key,
    title: `one 1 KiB record per request, 16 x 1 in flight, beside ${count} idle partitions`,
    durability: 'cached',
    metrics: [
      KEPT,
      RECORD_RATE,
      P50,
      P99,
      CPU_PER_MILLION,
      SWITCHES_PER_REQUEST,
      IDLE_CPU,
      RESIDENT,
      ELECTIONS,
      CREATED,
    ],
    prepare,
  };
}

async function runPair(
  system: System,
  load: Prepared,
  partitions: number,
  size: Size,
): Promise<RunOutcome> {
  const without = await load.run();
  const startMs = performance.now();
  const idle = await openTopic(system, ID, {
    ...{ partitions, durability: 'cached', configs: {} },
  });
  const createdMs = performance.now() - startMs;
  try {
    const beside = await load.run();
    const idleCores = await coresTaken(idle.cluster.pids(), size.idleMs);
    const values = {
      ...beside.values,
      [KEPT.name]: keptOf(RECORD_RATE, without.values, beside.values),
      [IDLE_CPU.name]: idleCores * PERCENT,
      [CREATED.name]: createdMs,
    };
    return { values, faults: [...without.faults, ...beside.faults] };
  } finally {
    await idle.close();
  }
}

/** Uses its own cluster, because a restarted node is cold and would slow the next workload. */
function restart(key: string, count: number): Workload {
  const durability = 'synced';
  const prepare = async (shared: System, size: Size): Promise<Prepared> => {
    const system = shared.withSettings({});
    const partitions = Math.min(count, size.partitionsMax);
    try {
      const topic = await openTopic(system, ID, { partitions, durability, configs: {} });
      return { run: () => runRestart(topic), close: () => system.stop() };
    } catch (error) {
      await system.stop();
      throw error;
    }
  };
  return {
    name: `idle-restart-${count}`,
    id: ID,
    key,
    title: `kill -9 and start of a node with ${count} idle partitions`,
    durability,
    metrics: [RESTART, RESIDENT],
    isAlone: true,
    prepare,
  };
}

async function runRestart({ cluster, name }: Topic): Promise<RunOutcome> {
  await awaitSettled(cluster.bootstrap, name);
  const startMs = performance.now();
  cluster.kill(RESTARTED_NODE);
  await cluster.restart(RESTARTED_NODE);
  await awaitInSync(cluster.bootstrap, name);
  const values = {
    [RESTART.name]: performance.now() - startMs,
    [RESIDENT.name]: largestResidentBytes(cluster.pids()) / MB,
  };
  return { values, faults: [] };
}
