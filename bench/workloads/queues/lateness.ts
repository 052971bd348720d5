/**
 * One message is due every millisecond. Lateness runs from that time until a long-polling HTTP
 * consumer has the message, on the one clock that clients and brokers share.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Window } from '#src/loadgen/jobs.js';
import { RECORD_RATE } from '../measured-run.js';
import { type Metric, preparedLoad, type RunOutcome, type Workload } from '../workload.js';
import { Queue, QUEUE_ID } from './queue.js';

const VALUE_BYTES = 1_024;
const DELAY_MS = 1_000;
const SEND_EVERY_MS = 20;
const RECEIVE_MAX = 1_000;
const WAIT_MS = 200;
const LATE_MS_MAX = 30_000;

const QUANTILES = { least: 0, p50: 0.5, p99: 0.99, greatest: 1 };
const METRICS = Object.entries(QUANTILES).map(([name, quantile]) => ({
  metric: { name: `${name} lateness`, unit: 'ms', better: 'lower' } satisfies Metric,
  quantile,
}));

export const LATENESS: Workload = {
  name: 'queue-lateness',
  id: QUEUE_ID,
  key: 'QUEUE-due',
  title: '1,000 delayed 1 KiB messages due per second, an HTTP consumer on each node',
  durability: 'synced',
  isAlone: true,
  metrics: METRICS.map(({ metric }) => metric),
  async prepare(system, size) {
    const queue = await Queue.open(await system.cluster(), 'on-follower');
    const run = (window: Window) => runOnce(queue, window);
    return preparedLoad(run, size, () => queue.close());
  },
};

async function runOnce(queue: Queue, { warmupMs, measureMs }: Window): Promise<RunOutcome> {
  const firstDueMs = Date.now() + DELAY_MS;
  const count = warmupMs + measureMs;
  const lateByDueTime = new Map<number, number>();
  const faults = new Set<string>();
  const requests: Promise<unknown>[] = [];
  const start = (request: Promise<void>) =>
    requests.push(request.catch((error) => faults.add(String(error))));

  const consume = async (nodeId: number): Promise<void> => {
    while (lateByDueTime.size < count) {
      const messages = await queue.receive(nodeId, RECEIVE_MAX, WAIT_MS);
      const nowMs = Date.now();
      if (nowMs > firstDueMs + count + LATE_MS_MAX) throw new Error('messages are missing');
      for (const dueMs of messages.map(({ value }) => Number(value))) {
        if (nowMs < dueMs) faults.add('a message was early');
        if (lateByDueTime.has(dueMs)) faults.add('a message was repeated');
        lateByDueTime.set(dueMs, nowMs - dueMs);
      }
      start(queue.ack(nodeId, messages));
    }
  };
  const produce = async (): Promise<void> => {
    for (let sent = 0; sent < count; sent += SEND_EVERY_MS) {
      await sleep(Math.max(firstDueMs + sent - DELAY_MS - Date.now(), 0));
      const length = Math.min(SEND_EVERY_MS, count - sent);
      const messages = Array.from({ length }, (_, i) => messageDueAt(firstDueMs + sent + i));
      start(queue.send(1, messages));
    }
  };
  await Promise.all([produce(), ...queue.cluster.bootstrap.map((_, index) => consume(index + 1))]);
  await Promise.all(requests);

  const sorted = [...lateByDueTime]
    .flatMap(([dueMs, lateMs]) => (dueMs >= firstDueMs + warmupMs ? [lateMs] : []))
    .sort((a, b) => a - b);
  const values = { [RECORD_RATE.name]: count / (Date.now() - firstDueMs) };
  for (const { metric, quantile } of METRICS)
    values[metric.name] = sorted[Math.ceil(quantile * (sorted.length - 1))] as number;
  return { values, faults: [...faults] };
}

function messageDueAt(dueMs: number) {
  return { value: String(dueMs).padEnd(VALUE_BYTES), deliverAt: new Date(dueMs).toISOString() };
}
