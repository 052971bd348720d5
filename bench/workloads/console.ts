/**
 * The cost of an open console. Each round runs the same load without and with the requests of the
 * cluster page, which polls most often. A browser would compete for this machine's cores.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { httpUrlsOf } from '../peers/lograft.js';
import type { System } from '../peers/system.js';
import { KEPT } from './idle-partitions.js';
import { RECORD_RATE } from './measured-run.js';
import { SIXTEEN, openLoad } from './produce.js';
import { openTopic } from './topic.js';
import {
  type Metric,
  meanOf,
  type Prepared,
  type RunOutcome,
  type Size,
  type Workload,
} from './workload.js';

const ID = 'UI';
const OVERVIEW = '/cluster/overview';
/** Paths and intervals of the cluster page, with the list of all partitions open. */
const POLLS = [
  [OVERVIEW, 1_000],
  ['/cluster/elections?limit=6', 2_000],
  ['/cluster/partitions?offset=0&limit=50', 2_000],
] as const;

const BASELINE_RATE: Metric = { ...RECORD_RATE, name: 'records without a console' };
const OVERVIEW_TIME: Metric = { name: 'overview, median', unit: 'ms', better: 'lower' };
const OVERVIEW_SIZE: Metric = { name: 'overview, largest', unit: 'KB', better: 'lower' };

type Response = { readonly path: string; readonly ms: number; readonly bytes: number };

export const CONSOLE_WORKLOADS: readonly Workload[] = [0, 10_000].map((idle) => ({
  name: idle === 0 ? 'console' : `console-${idle}`,
  id: ID,
  key: `${ID}-${idle}`,
  title: `1 KiB requests with and without an open console, beside ${idle} idle partitions`,
  durability: 'cached',
  metrics: [KEPT, RECORD_RATE, BASELINE_RATE, OVERVIEW_TIME, OVERVIEW_SIZE],
  isAlone: true,
  prepare: (system, size) => prepare(system, size, Math.min(idle, size.partitionsMax)),
}));

async function prepare(system: System, size: Size, partitions: number): Promise<Prepared> {
  const load = await openLoad(system, ID, 'cached', SIXTEEN, size);
  const options = { partitions, durability: 'cached', configs: {} } as const;
  const idle = partitions === 0 ? null : await openTopic(system, ID, options);
  const url = httpUrlsOf(await system.cluster())[0] as string;
  // The first request loads the node's HTTP code.
  await get(url, OVERVIEW);
  return {
    ...load,
    run: () => compare(load, url),
    close: () => load.close().finally(() => idle?.close()),
  };
}

/** The symmetric order cancels a steady drift of the machine. */
async function compare(load: Prepared, url: string): Promise<RunOutcome> {
  const responses: Response[] = [];
  const without = [await load.run()];
  const open = [await watched(load, url, responses), await watched(load, url, responses)];
  without.push(await load.run());
  const [baseline, rate] = [meanOf(without, RECORD_RATE), meanOf(open, RECORD_RATE)];
  const overviews = responses.filter(({ path }) => path === OVERVIEW).sort((a, b) => a.ms - b.ms);
  const values = {
    [KEPT.name]: (100 * rate) / baseline,
    [RECORD_RATE.name]: rate,
    [BASELINE_RATE.name]: baseline,
    [OVERVIEW_TIME.name]: overviews[overviews.length >> 1]?.ms ?? Number.NaN,
    [OVERVIEW_SIZE.name]: Math.max(...overviews.map(({ bytes }) => bytes)) / 1e3,
  };
  return { values, faults: [...without, ...open].flatMap(({ faults }) => faults) };
}

async function watched(load: Prepared, url: string, responses: Response[]): Promise<RunOutcome> {
  let isOpen = true;
  const polls = POLLS.map(async ([path, everyMs]) => {
    for (; isOpen; await sleep(everyMs)) responses.push(await get(url, path));
  });
  const running = load.run().finally(() => {
    isOpen = false;
  });
  const [outcome] = await Promise.all([running, ...polls]);
  return outcome;
}

async function get(url: string, path: string): Promise<Response> {
  const startMs = performance.now();
  const response = await fetch(url + path);
  const { byteLength: bytes } = await response.arrayBuffer();
  if (!response.ok) throw new Error(`GET ${path}: status ${response.status}`);
  return { path, ms: performance.now() - startMs, bytes };
}
