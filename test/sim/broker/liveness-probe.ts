/**
 * Uses every state machine through every node, and fails if a step takes too long (L1, L7). It has
 * its own queues and names, so the profile's model does not see it.
 */
import { ERROR } from '#src/protocol/kafka/errors.js';
import { initProducerIdApi } from '#src/protocol/kafka/messages/init-producer-id.js';
import type { ShardService } from '#src/service/service.js';
import { Violation } from '../world.js';
import type { BrokerNode } from './broker-node.js';
import { ServiceClient } from './delivery/service-client.js';
import { type ClientContext, KafkaClient } from './kafka-client.js';
import { sleep } from './tasks.js';

const HALF_POLICY = { checkAfterMs: 600_000, checkIntervalMs: 600_000, checksMax: 1 };
const SEND_TIMEOUT_MS = 1_500;
const BACKLOG = 3;

export class LivenessProbe {
  readonly #context: ClientContext;
  readonly #probes: readonly NodeProbe[];

  constructor(context: ClientContext, nodes: readonly BrokerNode[]) {
    this.#context = context;
    this.#probes = nodes.map((node) => new NodeProbe(context, node));
  }

  prepare(msMax: number): Promise<void> {
    return this.#within('L1', 'after healing', msMax, (probe) => [probe.prepare()]);
  }

  run(when: string, msMax: number): Promise<void> {
    return this.#within('L1', when, msMax, (probe) => [probe.useQueue(), ...probe.addsNoData()]);
  }

  runWithLowDisks(msMax: number): Promise<void> {
    const steps = (probe: NodeProbe) => [probe.freeSpace(), ...probe.addsNoData()];
    return this.#within('L7', 'with low disks', msMax, steps);
  }

  async #within(
    invariant: string,
    when: string,
    msMax: number,
    start: (probe: NodeProbe) => Promise<void>[],
  ): Promise<void> {
    const steps = Promise.all(this.#probes.flatMap(start)).then(() => true);
    if (await Promise.race([steps, sleep(this.#context.world, msMax)])) return;
    const pending = this.#probes.flatMap((probe) => [...probe.pending]).join(', ');
    throw new Violation(invariant, `${when}, these do not finish: ${pending}`);
  }
}

class NodeProbe {
  readonly pending = new Set<string>();
  readonly #context: ClientContext;
  readonly #nodeId: number;
  readonly #client: ServiceClient;
  readonly #kafka: KafkaClient;
  /** Of its queue, groups and client ids. */
  readonly #name: string;
  #serial = 0;

  constructor(context: ClientContext, node: BrokerNode) {
    this.#context = context;
    this.#nodeId = node.nodeId;
    this.#name = `probe-${node.nodeId}`;
    this.#client = new ServiceClient(context, [node]);
    this.#kafka = new KafkaClient(context, this.#name);
  }

  /** Leaves a backlog, and an undecided half message. */
  async prepare(): Promise<void> {
    const queue = { name: this.#name, partitions: 2, mayExist: true };
    await this.#track(
      'a new queue',
      this.#client.retry(({ queues }) => queues.create(queue)),
    );
    await this.#track(
      'the shared log',
      this.#client.retry(({ pubsub }) => pubsub.open()),
    );
    for (let i = 0; i < BACKLOG; i++) await this.#send(`backlog-${i}`);
    await this.#prepareHalf('backlog');
  }

  /** Sends in each way that there is, and receives all of it. */
  async useQueue(): Promise<void> {
    const [plain, half, atomic, scheduled] = ['plain', 'half', 'atomic', 'scheduled'].map(
      (way) => `${way}-${this.#serial++}`,
    ) as [string, string, string, string];
    const topic = this.#name;
    await Promise.all([
      this.#send(plain),
      this.#prepareHalf(half).then(() => this.#decideHalf(half, 'committed')),
      this.#step('an atomic commit', async (service) => {
        const sends = [0, 1].map((partition) => ({ topic, partition, record: { value: atomic } }));
        const { outcome } = await service.atomic.commit({ id: topic + atomic, sends, acks: [] });
        return outcome === 'committed';
      }),
      this.#step('a scheduled send', async (service) => {
        const message = { topic, partition: 0, record: { value: scheduled } };
        await service.scheduled.publish({ ...message, dueAtMs: service.clock.wallMs() + 200 });
        return true;
      }),
      this.#retain(plain),
      this.#receive([plain, half, atomic, scheduled]),
    ]);
  }

  async freeSpace(): Promise<void> {
    const ref = { topic: this.#name, name: this.#name };
    await this.#step('a refused send', async ({ queues }) => {
      const [outcome] = await queues.send(this.#name, [messageOf('refused')], SEND_TIMEOUT_MS);
      if (outcome?.error === null) throw new Violation('L7', 'a send is confirmed with low disks');
      return true;
    });
    await this.#decideHalf('backlog', 'rolled-back');
    await this.#receive(['backlog-0']);
    await this.#step('a purge', async ({ queues }) => {
      await queues.purge(ref);
      const { partitions } = await queues.describe(ref);
      return partitions.reduce((sum, stats) => sum + (stats?.floor ?? 0), 0) >= BACKLOG;
    });
  }

  addsNoData(): Promise<void>[] {
    const name = this.#name;
    const queues = [{ topic: name, partition: 0 }];
    const offset = { topic: name, partition: 0, offset: this.#serial++ };
    return [
      this.#step('a lock and an offset commit', async ({ clientGroups }) => {
        const held = await clientGroups.lock(name, name, queues);
        await clientGroups.commit(name, [offset]);
        await clientGroups.unlock(name, name, queues);
        return held.length === 1;
      }),
      this.#step('an MQTT session', (service) => this.#openSession(service)),
      this.#step('a lookup of retained messages', async ({ pubsub }) => {
        await pubsub.retained(name);
        return true;
      }),
      this.#track('a transactional id', this.#initTransactions()),
    ];
  }

  #send(value: string): Promise<void> {
    return this.#step('a send', async ({ queues }) => {
      const [outcome] = await queues.send(this.#name, [messageOf(value)], SEND_TIMEOUT_MS);
      return outcome?.error === null;
    });
  }

  #prepareHalf(id: string): Promise<void> {
    const message = { topic: this.#name, partition: null, record: { value: id } };
    return this.#step('a half message', async ({ halfMessages }) => {
      await halfMessages.prepare({ group: this.#name, id }, { ...message, policy: HALF_POLICY });
      return true;
    });
  }

  #decideHalf(id: string, decision: 'committed' | 'rolled-back'): Promise<void> {
    return this.#step('a decision', async ({ halfMessages }) => {
      const { state } = await halfMessages.decide({ group: this.#name, id }, decision);
      return state === decision;
    });
  }

  #retain(value: string): Promise<void> {
    const publication = { name: this.#name, value: Buffer.from(value), headers: [] };
    return this.#step('a retained publish', async ({ pubsub }) => {
      const error = await new Promise((done) => {
        pubsub.publish({ ...publication, isRetained: true }, done);
      });
      const { messages } = await pubsub.retained(this.#name);
      return error === null && Buffer.from(messages[0]?.value ?? []).toString() === value;
    });
  }

  #receive(values: readonly string[]): Promise<void> {
    const missing = new Set(values);
    return this.#step(`receiving ${values.join(' ')}`, async ({ queues, delivery }) => {
      const { subscription } = queues.resolve({ topic: this.#name, name: this.#name }, 'READ');
      const options = { leaseMs: 1_000, countMax: 1, waitMs: 500 };
      for (const { receipt, record } of await delivery.receive(subscription, options)) {
        const [result] = await delivery.settle(subscription, [
          { receipt, disposition: { kind: 'ack' } },
        ]);
        // An ack with an unknown outcome may have settled the message.
        if (result !== 'stale') missing.delete(Buffer.from(record.value ?? []).toString());
      }
      return missing.size === 0;
    });
  }

  async #openSession({ mqttSessions }: ShardService): Promise<boolean> {
    const options = { clientId: this.#name, isCleanStart: false, expiryMs: 60_000, will: null };
    const listener = { sendPublish: () => true, sendRelease: () => {}, onEnded: () => {} };
    const session = await mqttSessions.connect({ ...options, receiveMax: 1 }, listener);
    session.close({ hasWill: false });
    return true;
  }

  async #initTransactions(): Promise<void> {
    const body = { transactionalId: this.#name, transactionTimeoutMs: 1_000 };
    const call = { api: initProducerIdApi, version: 4, body };
    const { errorCode } = await this.#kafka.call({ keyType: 1, key: this.#name }, call, (r) => r);
    if (errorCode !== ERROR.NONE) throw new Violation('L1', `InitProducerId fails: ${errorCode}`);
  }

  /** Repeats an attempt until it returns true. */
  #step(what: string, attempt: (service: ShardService) => Promise<boolean>): Promise<void> {
    const repeat = async (): Promise<void> => {
      while (!(await this.#client.retry(attempt))) await sleep(this.#context.world, 20);
    };
    return this.#track(what, repeat());
  }

  async #track(what: string, task: Promise<unknown>): Promise<void> {
    const name = `${what} through node ${this.#nodeId}`;
    this.pending.add(name);
    await task;
    this.pending.delete(name);
  }
}

function messageOf(value: string) {
  return { key: null, value: Buffer.from(value), headers: [] };
}
