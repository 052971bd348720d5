/** Broker CPU time per small request, for comparing two builds with `--against`. */
import { boundedConfigs } from '#src/loadgen/bounded-configs.js';
import type { Window } from '#src/loadgen/jobs.js';
import type { System } from '../peers/system.js';
import { fillTopic } from './backlog.js';
import { KEPT_CONFIGS, consumeJobOf } from './catch-up.js';
import type { LoadJob } from './http/http-jobs.js';
import { HTTP_CPU, counted, measureLoad } from './http/http-scenarios.js';
import { TEXT, httpUrlOf } from './http/http-setup.js';
import { CPU_PER_MILLION, P50, RECORD_RATE, measureJob } from './measured-run.js';
import { SIXTEEN, openLoad } from './produce.js';
import { openTopic } from './topic.js';
import { type Prepared, type Size, type Workload, faultsOf, preparedLoad } from './workload.js';

const ID = 'cpu';
const TOPIC = { partitions: 6, durability: 'cached' } as const;
const BACKLOG_BYTES = 2 ** 20;
const FETCH_BYTES = 4096;

export const REQUEST_CPU: readonly Workload[] = [
  workload('cpu-produce', 'one 1 KiB record per Produce request', (system, size) =>
    openLoad(system, ID, TOPIC.durability, SIXTEEN, size),
  ),
  workload('cpu-fetch', '4 KiB per Fetch request', prepareFetch),
  workload('cpu-http-produce', 'one 200 B record per HTTP request', prepareHttp, HTTP_CPU),
];

function workload(
  name: string,
  title: string,
  prepare: Workload['prepare'],
  cpu = CPU_PER_MILLION,
): Workload {
  const metrics = [cpu, RECORD_RATE, P50];
  return { name, id: ID, key: name, title, durability: TOPIC.durability, metrics, prepare };
}

async function prepareFetch(system: System, size: Size): Promise<Prepared> {
  const topic = await openTopic(system, ID, { ...TOPIC, configs: KEPT_CONFIGS }, (made) =>
    fillTopic(made.cluster, made.name, BACKLOG_BYTES, 1),
  );
  const run = async (window: Window) => {
    const job = { ...(await consumeJobOf(topic, window)), fetchBytes: FETCH_BYTES };
    const { result, values } = await measureJob(topic.cluster, job);
    return { values, faults: faultsOf(result) };
  };
  return preparedLoad(run, size, topic.close);
}

async function prepareHttp(system: System, size: Size): Promise<Prepared> {
  const configs = boundedConfigs(TOPIC.partitions);
  const { cluster, name, close } = await openTopic(system, ID, { ...TOPIC, configs });
  const urls = cluster.bootstrap.map(
    (_, i) => `${httpUrlOf(cluster, i + 1)}/topics/${name}/records`,
  );
  const run = (window: Window) => {
    const job: LoadJob = {
      kind: 'load',
      urls,
      method: 'POST',
      contentType: null,
      body: TEXT,
      connections: 18,
      pipelining: 1,
      rate: null,
      window,
    };
    return counted({ cluster }, name, 1, () => measureLoad(job, cluster.pids, 1));
  };
  return preparedLoad(run, size, close);
}
