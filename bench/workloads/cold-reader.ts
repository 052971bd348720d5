/**
 * Measures how much a consumer reading from disk slows producers. Each round runs the same load
 * without and with the consumer.
 */
import { spawnSync } from 'node:child_process';
import { BACKLOG_RECORD_BYTES, fillTopic } from './backlog.js';
import { KEPT_CONFIGS, consumeJobOf } from './catch-up.js';
import { keepCold, missingColdFiles } from './cold-files.js';
import { GeneratorProcess } from '../generator/generator-process.js';
import { ELECTIONS, P50, P99, THROUGHPUT, keptOf } from './measured-run.js';
import { KIB_64, openLoad } from './produce.js';
import type { System } from '../peers/system.js';
import { type Topic, logFilesOf, openTopic } from './topic.js';
import {
  type Metric,
  type Prepared,
  type RunOutcome,
  type Size,
  type Workload,
  faultsOf,
} from './workload.js';

const MB = 1e6;

const KEPT: Metric = { name: 'share of the baseline rate', unit: '%', better: 'higher' };
const READ: Metric = { name: 'read from the disk', unit: 'MB/s', better: 'higher' };

export const COLD_READER: Workload = {
  name: 'cold-reader',
  id: 'W6',
  key: 'W6-cold',
  title: '64 KiB batches of 1 KiB records, beside a reader whose backlog is not in the page cache',
  durability: 'cached',
  metrics: [KEPT, THROUGHPUT, P50, P99, READ, ELECTIONS],
  missing: missingColdFiles,
  prepare,
};

async function prepare(system: System, size: Size): Promise<Prepared> {
  const { id, durability } = COLD_READER;
  const options = { partitions: 1, durability, configs: KEPT_CONFIGS };
  const backlog = await openTopic(system, id, options, ({ cluster, name }) =>
    fillTopic(cluster, name, size.backlogBytes),
  );
  const load = await openLoad(system, id, durability, KIB_64, size);
  const close = async (): Promise<void> => {
    await load.close();
    await backlog.close();
  };
  return { ...load, run: () => runPair(load, backlog, size), close };
}

async function runPair(load: Prepared, backlog: Topic, size: Size): Promise<RunOutcome> {
  const without = await load.run();
  spawnSync('sync');
  const stop = keepCold(logFilesOf(backlog));
  const job = await consumeJobOf(backlog, size);
  const reader = new GeneratorProcess(job, () => undefined);
  const [beside, read] = await Promise.all([load.run(), reader.result]);
  await stop();
  const values = {
    ...beside.values,
    [KEPT.name]: keptOf(THROUGHPUT, without.values, beside.values),
    [READ.name]: (read.records * BACKLOG_RECORD_BYTES) / MB / (read.elapsedMs / 1e3),
  };
  return { values, faults: [...without.faults, ...beside.faults, ...faultsOf(read)] };
}
