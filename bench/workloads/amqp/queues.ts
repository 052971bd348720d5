/** What AMQP queues cost without messages. PerfTest has no such loads, so these use amqplib. */
import { setTimeout as sleep } from 'node:timers/promises';
import { largestResidentBytes } from '../../machine/proc.js';
import { RESIDENT } from '../measured-run.js';
import type { Metric, Workload } from '../workload.js';
import { amqpUrls, BESIDE_RABBITMQ, declareQuorumQueues, onEveryNode } from './amqp-calls.js';

const IDLE_QUEUES = 1_000;
const QUEUE_RATE: Metric = { name: 'queues', unit: '1/s', better: 'higher' };

export const AMQP_EXCLUSIVE: Workload = {
  ...BESIDE_RABBITMQ,
  name: 'amqp-exclusive',
  key: 'AMQP-excl',
  title: 'declare and delete an exclusive queue, one client per node',
  metrics: [QUEUE_RATE],
  async prepare(system, { measureMs }) {
    const urls = amqpUrls(system, await system.cluster());
    const run = async () => {
      const rates = await onEveryNode(urls, async (channel) => {
        const startMs = performance.now();
        let count = 0;
        for (; performance.now() - startMs < measureMs; count++) {
          await channel.deleteQueue((await channel.assertQueue('', { exclusive: true })).queue);
        }
        return (count * 1e3) / (performance.now() - startMs);
      });
      return { values: { [QUEUE_RATE.name]: rates.reduce((a, b) => a + b) }, faults: [] };
    };
    // The first run is the warm-up.
    await run();
    return { run, close: () => Promise.resolve() };
  },
};

export const AMQP_IDLE: Workload = {
  ...BESIDE_RABBITMQ,
  name: 'amqp-idle-1000',
  key: 'AMQP-idle',
  title: '1,000 empty quorum queues on a new cluster',
  metrics: [RESIDENT],
  rounds: 1,
  async prepare(system, { partitionsMax, idleMs }) {
    const run = async () => {
      const cluster = await system.launch();
      try {
        await cluster.ready;
        const count = Math.min(IDLE_QUEUES, partitionsMax);
        await declareQuorumQueues(amqpUrls(system, cluster), 'idle', count);
        await sleep(idleMs);
        const values = { [RESIDENT.name]: largestResidentBytes(cluster.pids()) / 1e6 };
        return { values, faults: [] };
      } finally {
        await cluster.stop();
      }
    };
    return { run, close: () => Promise.resolve() };
  },
};
