/** The administrator of a simulated cluster, who acts through the Kafka port. */
import { ERROR } from '#src/protocol/kafka/errors.js';
import { alterReassignmentsApi } from '#src/protocol/kafka/messages/alter-reassignments.js';
import { createTopicsApi } from '#src/protocol/kafka/messages/create-topics.js';
import { deleteRecordsApi } from '#src/protocol/kafka/messages/delete-records.js';
import { lograftAdminApi } from '#src/protocol/kafka/messages/lograft-admin.js';
import { TOPIC } from '../node-config.js';
import { Violation } from '../world.js';
import type { BrokerNode } from './broker-node.js';
import { PARTITIONS, REPLICAS, topicsOf } from './broker-plan.js';
import type { CommittedLog } from './committed-log.js';
import { type ClientContext, KafkaClient } from './kafka-client.js';
import { sleep } from './tasks.js';

export class Operator {
  readonly #context: ClientContext;
  readonly #nodes: readonly BrokerNode[];
  readonly #client: KafkaClient;

  constructor(context: ClientContext, nodes: readonly BrokerNode[]) {
    this.#context = context;
    this.#nodes = nodes;
    this.#client = new KafkaClient(context, 'operator');
  }

  async createTopic(): Promise<void> {
    const { topicConfigs } = this.#context.plan;
    const topic = {
      name: TOPIC,
      numPartitions: PARTITIONS,
      replicationFactor: REPLICAS,
      assignments: [],
      configs: Object.entries(topicConfigs).map(([name, value]) => ({ name, value: `${value}` })),
    };
    const call = { api: createTopicsApi, version: 4, body: { topics: [topic] } };
    const created = (await this.#client.send(1, call))?.topics[0];
    if (created !== undefined && created.errorCode !== ERROR.NONE) {
      throw new Violation('L1', `cannot create the topic: ${created.errorMessage}`);
    }
  }

  async reassign(partitionIndex: number): Promise<void> {
    const { plan, world, random, logs } = this.#context;
    const name = logs.length === 0 ? random.pick(topicsOf(plan)) : TOPIC;
    const first = this.#client.anyNode();
    const replicas = Array.from({ length: REPLICAS }, (_, i) => ((first + i) % plan.nodes) + 1);
    const body = { topics: [{ name, partitions: [{ partitionIndex, replicas }] }] };
    const call = { api: alterReassignmentsApi, version: 0, body };
    const result = (await this.#client.send(first, call))?.responses[0]?.partitions[0];
    if (result?.errorCode === ERROR.NONE && plan.nodes > REPLICAS) world.fault('reassign');
  }

  async deleteRecords(partitionIndex: number, share: number): Promise<void> {
    const { plan, world, logs } = this.#context;
    if (plan.topicConfigs['cleanup.policy'] === 'compact') return;
    const log = logs[partitionIndex] as CommittedLog;
    const offset = Math.ceil(log.endOffset * share);
    log.deletedBelow = Math.max(log.deletedBelow, offset);
    const topics = [{ name: TOPIC, partitions: [{ partitionIndex, offset }] }];
    const call = { api: deleteRecordsApi, version: 2, body: { topics, timeoutMs: 1_000 } };
    const result = await this.#client.call(partitionIndex, call, (r) => r.topics[0]?.partitions[0]);
    if (result.errorCode === ERROR.NONE) world.fault('delete-records');
  }

  /** Moves all leaderships of a random node, including coordinators. False if it has none. */
  transferLeaderships(): boolean {
    const node = this.#context.random.pick(this.#nodes);
    const led = [...(node.shard?.partitions ?? [])].filter((p) => p.replica.role === 'leader');
    for (const { topic, group } of led) {
      const to = this.#client.anyNode();
      void this.#command(node.nodeId, { op: 'transfer-leader', topic, ...group, to });
    }
    return led.length > 0;
  }

  /** Runs until the simulation ends. */
  async admitWipedNodes(): Promise<void> {
    const { world } = this.#context;
    for (;;) {
      await sleep(world, 500);
      const node = this.#nodes.find(({ isStranger, broker }) => isStranger && broker !== null);
      if (node === undefined) continue;
      if (node.broker?.isReady === true) {
        node.isStranger = false;
        world.branch('node-replaced');
        continue;
      }
      const command = { op: 'replace-node', node: node.nodeId, directory: node.id.directoryId };
      await this.#command(this.#client.anyNode(), command);
    }
  }

  async #command(nodeId: number, command: object): Promise<void> {
    const body = { command: JSON.stringify(command) };
    await this.#client.send(nodeId, { api: lograftAdminApi, version: 0, body });
  }
}
