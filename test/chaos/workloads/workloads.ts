/** The chosen workloads of a run: their topics, their final checks and their violations. */
import { Prng } from '#src/base/prng.js';
import type { TestCluster } from '../../support/cluster.js';
import { KafkaClient } from '../../support/kafka-client.js';
import type { Readable } from '../history/copies.js';
import type { Report, Violation } from '../history/violation.js';
import { keyOf, latestOffset } from '../reader.js';
import { CompactionWorkload } from './compaction.js';
import { amqpFlows } from './flows/amqp.js';
import { type FlowProtocol, FlowWorkload } from './flows/flow-workload.js';
import { httpFlows } from './flows/http.js';
import { jmsFlows } from './flows/jms.js';
import { kafkaFlows } from './flows/kafka.js';
import { mqttFlows } from './flows/mqtt.js';
import { nsqFlows } from './flows/nsq.js';
import { rocketmqFlows } from './flows/rocketmq.js';
import { stompFlows } from './flows/stomp.js';
import { willFlows } from './flows/wills.js';
import { QueueWorkload } from './queues/queues.js';
import { SecurityWorkload } from './security.js';
import { TransactionWorkload } from './transactions.js';
import type { Workload, WorkloadOptions } from './workload.js';

type Factory = (options: WorkloadOptions) => Workload;

function flowsOf(protocol: FlowProtocol): Factory {
  return (options) => new FlowWorkload(options, protocol);
}

const WORKLOADS = {
  transactions: (options) => new TransactionWorkload(options),
  compaction: (options) => new CompactionWorkload(options),
  security: (options) => new SecurityWorkload(options),
  queues: (options) => new QueueWorkload(options),
  kafka: flowsOf(kafkaFlows),
  http: flowsOf(httpFlows),
  amqp: flowsOf(amqpFlows),
  nsq: flowsOf(nsqFlows),
  stomp: flowsOf(stompFlows),
  mqtt: flowsOf(mqttFlows),
  wills: flowsOf(willFlows),
  jms: flowsOf(jmsFlows),
  rocketmq: flowsOf(rocketmqFlows),
} satisfies Record<string, Factory>;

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
    this.workers = names.map((name) =>
      WORKLOADS[name]({ ...options, random: random.fork(), report }),
    );
    this.topics = this.workers.flatMap(({ topics }) => Object.keys(topics));
  }

  async createTopics(sharedConfigs: readonly string[]): Promise<void> {
    for (const [topic, configs] of this.workers.flatMap(({ topics }) => Object.entries(topics))) {
      await this.#cluster.createTopic(topic, 1, [...sharedConfigs, ...configs]);
    }
    for (const workload of this.workers) await workload.prepare?.(sharedConfigs);
  }

  lastErrors(): string[] {
    const errors = this.workers.flatMap((workload) => [...(workload.lastErrors?.() ?? [])]);
    return errors.map(([client, error]) => `${client}: ${error}`);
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
