/** An in-process cluster whose service layer the tests call as a front end would. */
import { connect } from 'node:net';
import * as assert from 'uvu/assert';
import { DELIVERY_TOPIC } from '#src/base/partition-key.js';
import { findSubscription } from '#src/control/image/subscriptions.js';
import type { Disposition } from '#src/delivery/dispatcher-calls.js';
import type { Subscription } from '#src/delivery/subscription.js';
import { KafkaFrontEnd } from '#src/frontend/kafka/kafka-front-end.js';
import { recordChecksum } from '#src/native/checksum.js';
import type { ProduceOutcome } from '#src/partition/access.js';
import { encodeBatch, type RecordHeader } from '#src/records/batch.js';
import {
  type CloseReason,
  type Delivery,
  type LeaseId,
  leaseIdOf,
} from '#src/service/delivery/delivery-types.js';
import { dispatcherOf } from '#src/service/delivery/dispatcher-client.js';
import type { PushConsumer } from '#src/service/delivery/push-consumer.js';
import type { ShardService } from '#src/service/service.js';
import { startCluster, type TestCluster } from '#src/testing/start-cluster.js';
import { waitFor } from '../../support/wait-for.js';

export const ACK: Disposition = { kind: 'ack' };
export const TIMEOUT_MS = 10_000;

export function until<T>(what: string, condition: () => T | Promise<T>) {
  return waitFor(what, condition, { everyMs: 5, timeoutMs: 60_000 });
}

export function valuesOf(deliveries: readonly Delivery[]): string[] {
  return deliveries.map(({ record }) => Buffer.from(record.value ?? []).toString());
}

export class ServiceCluster {
  readonly cluster: TestCluster;
  readonly #services = new Map<number, ShardService>();

  private constructor(cluster: TestCluster) {
    this.cluster = cluster;
  }

  static async start(): Promise<ServiceCluster> {
    const authorization = { enabled: true, superUsers: ['User:ANONYMOUS'] };
    const cluster = await startCluster({ settings: { 'num.shards': 2 }, authorization });
    const started = new ServiceCluster(cluster);
    for (const nodeId of cluster.nodeIds) await started.#connect(nodeId);
    return started;
  }

  node(nodeId: number): ShardService {
    return this.#services.get(nodeId) as ShardService;
  }

  async restart(nodeId: number): Promise<void> {
    await this.cluster.start(nodeId);
    await this.cluster.settle();
    await this.#connect(nodeId);
  }

  async createQueue(name: string, partitions = 1, replicationFactor = 3): Promise<Subscription> {
    const newTopic = { partitions, replicationFactor, configs: {} };
    const rest = { topicId: null, startOffsets: [], configs: {}, isShareGroup: false };
    await this.node(1).control(
      { kind: 'createSubscription', topic: name, name, newTopic, ...rest },
      TIMEOUT_MS,
    );
    const find = (service: ShardService) => {
      const image = service.image();
      return findSubscription(image, image.topics.get(name)?.topicId ?? '', name);
    };
    return until(name, () => [...this.#services.values()].every(find) && find(this.node(1)));
  }

  async send(
    queue: Subscription,
    values: readonly string[],
    partition = 0,
    headersOf: (value: string) => RecordHeader[] = () => [],
  ): Promise<void> {
    const timestamp = this.cluster.clock.now();
    const batch = encodeBatch(
      { records: values.map((value) => ({ value, timestamp, headers: headersOf(value) })) },
      recordChecksum,
    );
    const key = { topicId: queue.topicId, partition };
    const options = { acks: -1, timeoutMs: TIMEOUT_MS } as const;
    const { error } = await until('a leader', async () => {
      const leader = this.node(this.cluster.leaderOf(queue.name, partition) as number);
      const outcome = await new Promise<ProduceOutcome>((done) => {
        leader.publish(key, batch, 0, batch.length, options, done);
      });
      return outcome.error !== 'NOT_LEADER' && outcome;
    });
    assert.is(error, null);
  }

  /** The node that runs the dispatcher of partition 0. */
  async dispatcher(queue: Subscription): Promise<number> {
    const { topicId } = queue;
    // The first call creates the state topic.
    const probe = { countMax: 0, waitMs: 0 };
    await until('the state topic', () => this.node(1).delivery.receive(queue, probe));
    return until('a dispatcher', () => {
      const key = dispatcherOf(this.node(1).image(), { topicId, partition: 0 });
      return key && this.cluster.leaderOf(DELIVERY_TOPIC, key.partition);
    });
  }

  async #connect(nodeId: number): Promise<void> {
    this.#services.set(nodeId, await serviceAt(this.cluster.brokers[nodeId - 1] as string));
  }
}

/** The service of a new Kafka connection to an in-process node. */
export async function serviceAt(address: string): Promise<ShardService> {
  const { prototype } = KafkaFrontEnd;
  const { accept } = prototype;
  const [host, port] = address.split(':');
  const socket = connect(Number(port), host as string);
  const service = await new Promise<ShardService>((resolve) => {
    prototype.accept = function (id, accepted) {
      accept.call(this, id, accepted);
      resolve(accepted);
    };
  });
  prototype.accept = accept;
  socket.destroy();
  return service;
}

/** A push consumer that records its callbacks. */
export class Recorder {
  readonly consumer: PushConsumer;
  readonly deliveries: Delivery[] = [];
  readonly expired: LeaseId[] = [];
  reason: CloseReason | null = null;

  constructor(
    service: ShardService,
    queue: Subscription,
    prefetch: number,
    leaseMs?: number,
    { selector }: { readonly selector?: string } = {},
  ) {
    this.consumer = service.delivery.consume(queue, {
      prefetch,
      leaseMs: leaseMs ?? null,
      selector,
      onMessages: (deliveries) => this.deliveries.push(...deliveries),
      onExpired: (leases) => this.expired.push(...leases),
      onClosed: (reason) => {
        this.reason = reason;
      },
    });
  }

  /** Each delivery as `value@attempt`, once there are at least `count`. */
  async seen(count: number): Promise<string[]> {
    await until(`${count} deliveries`, () => this.deliveries.length >= count);
    return valuesOf(this.deliveries).map((value, i) => `${value}@${this.deliveries[i]?.attempt}`);
  }

  settle(index: number, disposition = ACK): Promise<string> {
    const lease = leaseIdOf(this.deliveries[index] as Delivery);
    return new Promise(
      (done) => this.consumer.settle(lease, disposition, done) || done('not held'),
    );
  }

  close(): Promise<void> {
    return new Promise((done) => this.consumer.close(done));
  }
}
