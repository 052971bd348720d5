/** The chosen workloads of a run: their topics, their final checks and their violations. */
import { Prng } from '#src/base/prng.js';
import type { TestCluster } from '../../support/cluster.js';
import { KafkaClient } from '../../support/kafka-client.js';
import type { Readable } from '../history/copies.js';
import type { Report, Violation } from '../history/violation.js';
import { keyOf, latestOffset } from '../reader.js';
import { CompactionWorkload } from './compaction.js';
import { QueueWorkload } from './queues/queues.js';
import { SecurityWorkload } from './security.js';
import { TransactionWorkload } from './transactions.js';
import type { Workload, WorkloadOptions } from './workload.js';

const WORKLOADS = {
  transactions: TransactionWorkload,
  compaction: CompactionWorkload,
  security: SecurityWorkload,
  queues: QueueWorkload,
};

export type WorkloadName = keyof typeof WORKLOADS;

export const WORKLOAD_NAMES = Object.keys(WORKLOADS) as WorkloadName[];

export class Workloads {
  readonly workers: readonly Workload[];
  readonly topics: readonly string[];
  readonly #cluster: TestCluster;
  readonly #violations: Violation[] = [];

  constructor(
    names: readonly WorkloadName[],
    seed: number,
    options: Omit<WorkloadOptions, 'random' | 'report'>,
  ) {
    const random = new Prng(seed);
    const report: Report = (id, text) => void this.#violations.push({ id, text });
    this.#cluster = options.cluster;
    this.workers = names.map(
      (name) => new WORKLOADS[name]({ ...options, random: random.fork(), report }),
    );
    this.topics = this.workers.flatMap(({ topics }) => Object.keys(topics));
  }

  async createTopics(sharedConfigs: readonly string[]): Promise<void> {
    for (const [topic, configs] of this.workers.flatMap(({ topics }) => Object.entries(topics))) {
      await this.#cluster.createTopic(topic, 1, [...sharedConfigs, ...configs]);
    }
    for (const workload of this.workers) await workload.prepare?.(sharedConfigs);
  }

  async judge(): Promise<[event: string, count: number][]> {
    const counts = await Promise.all(this.workers.map((workload) => workload.judge()));
    return counts.flatMap((each) => Object.entries(each));
  }

  /** By `topic:partition`. */
  async readableRanges(): Promise<Map<string, Readable>> {
    const client = new KafkaClient(this.#cluster.bootstrap, this.topics, 'judge');
    const ranges = new Map<string, Readable>();
    for (const topic of this.topics) {
      const name = { topic, partition: 0 };
      ranges.set(keyOf(name), {
        logStartOffset: 0,
        highWatermark: await latestOffset(client, name),
      });
    }
    await client.close();
    return ranges;
  }

  /** Call once, after the nodes have stopped. */
  verdict(): readonly Violation[] {
    for (const workload of this.workers) workload.judgeReplicas?.();
    return this.#violations;
  }
}
