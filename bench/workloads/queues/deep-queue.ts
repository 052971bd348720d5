/**
 * Compares a cluster that holds a deep queue with one whose queue is empty. Clients consume as many
 * messages as they send, so both depths stay constant. There is one round, because the kills at its
 * end reset memory and compiled code.
 */
import { attributeHeaders } from '#src/delivery/attributes.js';
import { recordChecksum } from '#src/native/checksum.js';
import { encodeBatch } from '#src/records/batch.js';
import { cpuSecondsOf, largestResidentBytes } from '../../machine/proc.js';
import { median } from '../../reporting/report.js';
import type { Metric, RunOutcome, Size, Workload } from '../workload.js';
import { KafkaSession } from './kafka-session.js';
import { Queue, QUEUE_ID } from './queue.js';

const VALUE = 'x'.repeat(32);
const BATCH_MESSAGES = 500;
const DELAYED_EVERY = 10;
const CLIENTS = 4;
const FILL_IN_FLIGHT = 64;
const HOUR_MS = 3_600_000;
const STALL_MS_MAX = 30_000;

const pair = (name: string, unit: string, better: Metric['better']): Metric[] =>
  ['empty', 'deep'].map((side) => ({ name: `${name} when ${side}`, unit, better }));
const RATES = pair('messages', 'k/s', 'higher');
const CPU = pair('broker CPU per message', 'µs', 'lower');
const RESIDENT = pair('largest RSS', 'MB', 'lower');
const FAILOVERS = pair('failover', 'ms', 'lower');

export const DEEP_QUEUE: Workload = {
  name: 'queue-deep',
  id: QUEUE_ID,
  key: 'QUEUE-10m',
  title: 'ten million 32 B messages waiting, every tenth delayed, against an empty queue',
  durability: 'synced',
  isAlone: true,
  rounds: 1,
  metrics: [...RATES, ...CPU, ...RESIDENT, ...FAILOVERS],
  async prepare(system, size) {
    const systems = [system.withSettings({}), system.withSettings({})];
    const run = async () => {
      const queues: Queue[] = [];
      for (const own of systems) queues.push(await Queue.open(await own.cluster(), 'on-leader'));
      return compare(queues, size);
    };
    return { run, close: async () => void (await Promise.all(systems.map((own) => own.stop()))) };
  },
};

async function compare(queues: readonly Queue[], size: Size): Promise<RunOutcome> {
  const { rounds, measureMs, queueDepth } = size;
  const [empty, deep] = queues as [Queue, Queue];
  const samples = new Map(DEEP_QUEUE.metrics.map((metric) => [metric, [] as number[]]));
  const record = (metrics: readonly Metric[], queue: Queue, value: number) =>
    samples.get(metrics[queues.indexOf(queue)] as Metric)?.push(value);
  const turns = Array.from({ length: rounds }, (_, i) => (i % 2 ? [deep, empty] : queues)).flat();

  await fill(deep, queueDepth);
  for (const queue of queues) await circulate(queue, 2 * measureMs);
  for (const queue of turns) {
    const { count, elapsedMs, cpuSeconds } = await circulate(queue, measureMs);
    record(RATES, queue, count / elapsedMs);
    record(CPU, queue, (cpuSeconds * 1e6) / count);
    record(RESIDENT, queue, largestResidentBytes(queue.cluster.pids()) / 1e6);
  }
  const faults = [...(await depthFaults(empty, 0)), ...(await depthFaults(deep, queueDepth))];
  for (const queue of turns) record(FAILOVERS, queue, await failOver(queue));
  const medians = [...samples].map(([{ name }, values]) => [name, median(values)]);
  return { values: Object.fromEntries(medians), faults };
}

function batchOf(isDelayed: (index: number) => boolean): Buffer {
  const records = Array.from({ length: BATCH_MESSAGES }, (_, index) => ({
    value: VALUE,
    timestamp: Date.now(),
    headers: isDelayed(index) ? attributeHeaders({ delayMs: HOUR_MS + index * 1_000 }) : [],
  }));
  return encodeBatch({ records }, recordChecksum);
}

function fill(queue: Queue, count: number): Promise<void> {
  return KafkaSession.run(queue, async (session) => {
    for (let left = count / BATCH_MESSAGES; left > 0; left -= FILL_IN_FLIGHT) {
      const batch = batchOf((index) => index % DELAYED_EVERY === 0);
      const length = Math.min(left, FILL_IN_FLIGHT);
      await Promise.all(Array.from({ length }, () => session.produce(batch)));
    }
  });
}

/** Each client sends a batch, and then consumes and accepts as many messages. */
async function circulate(queue: Queue, ms: number) {
  const batch = batchOf(() => false);
  const pids = queue.cluster.pids();
  const [startMs, cpuBefore] = [performance.now(), cpuSecondsOf(pids)];
  let count = 0;
  const runClient = async (session: KafkaSession): Promise<void> => {
    do {
      await session.produce(batch);
      for (let left = BATCH_MESSAGES; left > 0; ) {
        if (performance.now() > startMs + ms + STALL_MS_MAX) throw new Error('delivery stalled');
        left -= await session.fetch(left);
      }
      count += BATCH_MESSAGES;
    } while (performance.now() < startMs + ms);
  };
  await Promise.all(Array.from({ length: CLIENTS }, () => KafkaSession.run(queue, runClient)));
  const elapsedMs = performance.now() - startMs;
  return { count, elapsedMs, cpuSeconds: cpuSecondsOf(pids) - cpuBefore };
}

async function depthFaults(queue: Queue, count: number): Promise<string[]> {
  const { available, scheduled, leased } = await queue.depth();
  if (available + scheduled === count && scheduled === count / DELAYED_EVERY && leased === 0)
    return [];
  return [`of ${count}: ${available} available, ${scheduled} scheduled, ${leased} leased`];
}

/** Kills the node that is both the leader and the dispatcher. */
async function failOver(queue: Queue): Promise<number> {
  const { leaderId: nodeId } = await queue.restoredPlacement();
  await queue.send(nodeId, [{ value: VALUE }]);
  const { pauseMs } = await queue.failOver(nodeId);
  await queue.cluster.restart(nodeId);
  await queue.restoredPlacement();
  return pauseMs;
}
