/**
 * Fills one partition, switches it to cleanup.policy=compact, and times until all three replicas
 * have shrunk to the live records. Keys are in random order, so every batch is rewritten.
 */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Prng } from '#src/base/prng.js';
import { alterConfigs } from '#src/client/admin.js';
import { KafkaClient } from '#src/client/client.js';
import { Producer } from '#src/client/producer.js';
import { cpuSecondsOf, largestResidentBytes } from '../machine/proc.js';
import { awaitSettled } from '../peers/kafka-calls.js';
import type { Cluster, System } from '../peers/system.js';
import { CPU_PER_GB, RESIDENT, THROUGHPUT } from './measured-run.js';
import { foldersOf, openTopic, type Topic } from './topic.js';
import { FULL, type Metric, type RunOutcome, type Values, type Workload } from './workload.js';

type Shape = { readonly keys: number; readonly records: number; readonly valueBytes: number };

const KEY_MAP: Metric = { name: 'key map', unit: 'MB', better: 'lower' };
const REPLICAS = 3;
const SEGMENT_MS = 600_000;
const CONFIGS = {
  'retention.bytes': '-1',
  'segment.bytes': String(64 * 2 ** 20),
  'segment.ms': String(SEGMENT_MS),
  'min.cleanable.dirty.ratio': '0',
};
const BATCH_BYTES = 256 << 10;
const POLL_MS = 50;
const TIMEOUT_MS = 120_000;
/** Of the original size, for the batch headers that remain. */
const TOLERANCE = 0.002;

export const COMPACTIONS: readonly Workload[] = [
  {
    ...compaction({ keys: 1e6, records: 2e6, valueBytes: 980 }),
    name: 'compaction',
    key: 'W14-1m',
    title: 'compact 2 GB with a million keys, on three replicas at once',
  },
  {
    ...compaction({ keys: 10e6, records: 11e6, valueBytes: 8 }),
    name: 'compaction-many-keys',
    key: 'W14-10m',
    title: 'compact ten million keys, more than the key map holds',
    rounds: 1,
  },
];

function compaction(full: Shape): Omit<Workload, 'name' | 'key' | 'title'> {
  return {
    id: 'W14',
    durability: 'cached',
    metrics: [THROUGHPUT, CPU_PER_GB, RESIDENT, KEY_MAP],
    prepare: async (shared, size) => {
      const scaled = (count: number) => Math.ceil((count * size.backlogBytes) / FULL.backlogBytes);
      const shape = { ...full, keys: scaled(full.keys), records: scaled(full.records) };
      // The default of 15 s would dominate the time.
      const system = shared.withSettings({ 'log.cleaner.backoff.ms': '100' });
      await system.cluster();
      return { run: () => runOnce(system, shape), close: () => system.stop() };
    },
  };
}

async function runOnce(system: System, shape: Shape): Promise<RunOutcome> {
  const topic = await openTopic(system, 'W14', {
    partitions: 1,
    durability: 'cached',
    configs: CONFIGS,
  });
  const client = new KafkaClient({ bootstrap: topic.cluster.bootstrap });
  try {
    await fill(client, topic.name, shape);
    await awaitSettled(topic.cluster.bootstrap, topic.name);
    const values = await measure(client, topic, shape.keys / shape.records);
    // Kafka always allocates its whole log.cleaner.dedupe.buffer.size.
    const keyMap =
      system.peer.name === 'kafka' ? {} : { [KEY_MAP.name]: keyMapBytes(topic.cluster) / 1e6 };
    return { values: { ...values, ...keyMap }, faults: [] };
  } finally {
    await client.close();
    await topic.close();
  }
}

async function fill(client: KafkaClient, topic: string, shape: Shape): Promise<void> {
  const errors: Error[] = [];
  const producer = new Producer(client, {
    topic,
    acks: -1,
    deliveryTimeoutMs: TIMEOUT_MS,
    requestTimeoutMs: TIMEOUT_MS,
    batchBytesMax: BATCH_BYTES,
    onOutcome: ({ error }) => error !== null && errors.push(error),
  });
  const value = Buffer.alloc(shape.valueBytes, 'v');
  const timestamp = Date.now() - 2 * SEGMENT_MS;
  let sent = 0;
  for (const key of shuffledKeys(shape)) {
    producer.send(0, { key: String(1e9 + key), value, timestamp });
    if (++sent % 1_024 === 0) await producer.drained(4 * BATCH_BYTES);
  }
  await producer.drained();
  // A much newer record seals the last segment.
  producer.send(0, { key: 'end', value, timestamp: Date.now() });
  await producer.drained();
  if (errors.length > 0) throw errors[0];
}

function shuffledKeys({ keys, records }: Shape): Uint32Array {
  const prng = new Prng(1);
  const order = new Uint32Array(records);
  for (let i = 0; i < records; i++) {
    const other = prng.int(0, i + 1);
    order[i] = order[other] as number;
    order[other] = i % keys;
  }
  return order;
}

async function measure(client: KafkaClient, topic: Topic, liveShare: number): Promise<Values> {
  const pids = topic.cluster.pids();
  const bytes = Math.max(...replicaBytes(topic));
  // A replica that is too small is in the middle of a swap, or has lost records.
  const isCompacted = (size: number) => Math.abs(size / bytes - liveShare) < TOLERANCE;
  const cpuBefore = cpuSecondsOf(pids);
  const startMs = performance.now();
  await alterConfigs(client, topic.name, { 'cleanup.policy': 'compact' }, []);
  let residentBytes = 0;
  do {
    if (performance.now() - startMs > TIMEOUT_MS) {
      throw new Error(`replicas have ${replicaBytes(topic)} bytes, not ${bytes * liveShare}`);
    }
    await sleep(POLL_MS);
    residentBytes = Math.max(residentBytes, largestResidentBytes(pids));
  } while (replicaBytes(topic).filter(isCompacted).length < REPLICAS);
  return {
    [THROUGHPUT.name]: bytes / 1e3 / (performance.now() - startMs),
    [CPU_PER_GB.name]: (cpuSecondsOf(pids) - cpuBefore) / (bytes / 1e9),
    [RESIDENT.name]: residentBytes / 1e6,
  };
}

/** Includes Kafka's segments in progress. Empty if a file vanished while it was counted. */
function replicaBytes({ cluster, name }: Topic): number[] {
  try {
    return foldersOf(cluster.directory, name).map((folder) =>
      readdirSync(folder, { recursive: true, encoding: 'utf8' })
        .filter((file) => /\.log(\.cleaned|\.swap)?$/.test(file))
        .reduce((sum, file) => sum + statSync(join(folder, file)).size, 0),
    );
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    return [];
  }
}

function keyMapBytes({ directory }: Cluster): number {
  const log = readFileSync(join(directory, 'node-1', 'lograft.log'), 'utf8');
  return Math.max(...Array.from(log.matchAll(/"keyMapBytes":(\d+)/g), ([, size]) => Number(size)));
}
