/**
 * NSQ from publish to finish, on one topic and channel with default settings. Three publishers and
 * three consumers are spread over lograft's nodes, or all connect to the one nsqd.
 */
import type { Address } from '#src/client/address.js';
import type { Window } from '#src/loadgen/jobs.js';
import { retry } from '../peers/kafka-calls.js';
import { listenerAddresses } from '../peers/lograft.js';
import type { Cluster } from '../peers/system.js';
import {
  CPU_PER_GB,
  ELECTIONS,
  GENERATOR_CPU,
  measureJob,
  P50,
  P99,
  RECORD_RATE,
  RESIDENT,
  THROUGHPUT,
} from './measured-run.js';
import { newTopicName } from './topic.js';
import { faultsOf, preparedLoad, type RunOutcome, type Workload } from './workload.js';

/** The batch size is that of NSQ's own bench_writer. */
const LOAD = { channel: 'bench', recordBytes: 1_024, batchSize: 200, unfinishedMax: 6_000 };
/** A cold cluster is slow to deliver its first messages. */
const MEASURE_MS_MIN = 1_500;

type Endpoints = { readonly addresses: readonly Address[]; readonly http: Address };
type Stats = { topics: [{ channels: [{ depth: number; in_flight_count: number }] }] };

export const NSQ: Workload = {
  name: 'nsq',
  id: 'NSQ',
  key: 'NSQ',
  title: 'NSQ publish to finish, 200 x 1 KiB per MPUB, 6,000 unfinished',
  durability: 'synced',
  beside: 'nsqd',
  metrics: [RECORD_RATE, THROUGHPUT, CPU_PER_GB, P50, P99, GENERATOR_CPU, RESIDENT, ELECTIONS],
  async prepare(system, size) {
    const cluster = await system.cluster();
    const { addresses, http } = system.peer.name === 'nsqd' ? ofNsqd(cluster) : ofLograft(cluster);
    const topic = newTopicName(NSQ.id);
    const call = async (method: string, path: string): Promise<string> => {
      const query = `topic=${topic}&channel=${LOAD.channel}&format=json`;
      const response = await fetch(`http://${http.host}:${http.port}${path}?${query}`, { method });
      if (!response.ok) throw new Error(`${path}: ${await response.text()}`);
      return response.text();
    };
    const run = async (window: Window): Promise<RunOutcome> => {
      const { result, values } = await measureJob(cluster, {
        kind: 'nsq',
        ...LOAD,
        topic,
        addresses,
        window,
      });
      const faults = faultsOf(result);
      if (faults.length > 0) return { values, faults };
      await retry('an empty channel', async () => {
        const [channel] = (JSON.parse(await call('GET', '/stats')) as Stats).topics[0].channels;
        if (channel.depth + channel.in_flight_count > 0) throw new Error(JSON.stringify(channel));
      });
      return { values, faults };
    };
    await call('POST', '/topic/create');
    await call('POST', '/channel/create');
    const sized = { ...size, measureMs: Math.max(size.measureMs, MEASURE_MS_MIN) };
    return preparedLoad(run, sized, async () => void (await call('POST', '/topic/delete')));
  },
};

function ofNsqd({ bootstrap }: Cluster): Endpoints {
  const tcp = bootstrap[0] as Address;
  return { addresses: [tcp, tcp, tcp], http: { ...tcp, port: tcp.port + 1 } };
}

function ofLograft(cluster: Cluster): Endpoints {
  const http = listenerAddresses(cluster, 'nsqHttp')[0] as Address;
  return { addresses: listenerAddresses(cluster, 'nsq'), http };
}
