/**
 * The clients of the atomic profile. A producer commits each input under an id until it has an
 * outcome, as an MQTT client does, and processors consume and produce in transactions.
 */
import { type Delivery, leaseIdOf } from '#src/service/delivery/delivery-types.js';
import type { PushConsumer } from '#src/service/delivery/push-consumer.js';
import type { ShardService } from '#src/service/service.js';
import { Violation } from '../../world.js';
import type { BrokerNode } from '../broker-node.js';
import type { ClientContext } from '../kafka-client.js';
import { eventually, sleep, within } from '../tasks.js';
import { type AtomicModel, INPUT, OUTPUT } from './atomic-model.js';
import { ServiceClient } from './service-client.js';

const PRODUCERS = 2;
const PROCESSORS = 3;
const SUBSCRIPTION = { topic: INPUT.name, name: INPUT.name };

export class AtomicWorkload {
  readonly #context: ClientContext;
  readonly #model: AtomicModel;
  readonly #client: ServiceClient;
  #producers: Promise<void>[] = [];
  #inputCount = 0;

  constructor(context: ClientContext, nodes: readonly BrokerNode[], model: AtomicModel) {
    this.#context = context;
    this.#model = model;
    this.#client = new ServiceClient(context, nodes);
  }

  async start(): Promise<void> {
    for (const queue of [INPUT, OUTPUT]) {
      await this.#client.retry(({ queues }) => queues.create({ ...queue, mayExist: true }));
    }
    this.#producers = Array.from({ length: PRODUCERS }, async () => {
      while (this.#context.phase !== 'stopped') await this.#produce();
    });
    for (let i = 0; i < PROCESSORS; i++) void this.#runProcessor();
  }

  async finish(): Promise<void> {
    const { world } = this.#context;
    await within(world, 'D8', 'a producer', Promise.all(this.#producers));
    await eventually(world, 'D12', () => this.#model.whyIncomplete(this.#inputCount));
    await within(world, 'D12', 'acknowledging the inputs', this.#awaitAcks());
  }

  async #awaitAcks(): Promise<void> {
    for (;;) {
      const { total } = await this.#client.retry(({ queues }) => queues.describe(SUBSCRIPTION));
      const { acked } = total.totals;
      if (acked > this.#inputCount) throw new Violation('D12', `${acked} inputs are acknowledged`);
      if (acked === this.#inputCount) return;
      await sleep(this.#context.world, 500);
    }
  }

  /** Each attempt may name another partition, so only the id can tell that it is a repeat. */
  async #produce(): Promise<void> {
    const { world, random, plan } = this.#context;
    const id = String(this.#inputCount++);
    for (;;) {
      const partition = random.int(0, INPUT.partitions);
      const sends = [{ topic: INPUT.name, partition, record: { value: id } }];
      const result = await this.#client.call(({ atomic }) =>
        atomic.commit({ id, sends, acks: [] }),
      );
      if (result?.outcome !== 'committed') continue;
      if (result.isDuplicate) world.branch('atomic-duplicate');
      if (random.chance(0.9)) return sleep(world, random.int(0, plan.load.pauseMsMax));
    }
  }

  async #runProcessor(): Promise<void> {
    for (;;) {
      await this.#client.call(
        (service, node) => new Promise<void>((end) => this.#openSession(service, node, end)),
      );
    }
  }

  /** After the faults a session stays open, so that no reconnect hides a stall. */
  #openSession(service: ShardService, node: BrokerNode, end: () => void): void {
    const { world, random } = this.#context;
    const later = (ms: number, run: () => void) =>
      world.after(ms, () => node.service === service && node.turn(run));
    const buffered: Delivery[] = [];
    const { subscription } = service.queues.resolve(SUBSCRIPTION, 'READ');
    const consumer = service.delivery.consume(subscription, {
      prefetch: random.pick([1, 4, 20]),
      leaseMs: random.pick([null, 500]),
      onMessages: (deliveries) => {
        const isFirst = buffered.push(...deliveries) === deliveries.length;
        // Around its deadline, a lease may have ended without its consumer knowing.
        const workMs = random.chance(0.3) ? random.int(450, 600) : random.int(0, 100);
        if (isFirst) later(workMs, () => void this.#commit(service, consumer, buffered.splice(0)));
      },
      onExpired: () => {},
      onClosed: end,
    });
    later(random.int(200, 10_000), () => {
      if (this.#context.phase === 'faults') consumer.close(end);
    });
  }

  async #commit(service: ShardService, consumer: PushConsumer, deliveries: Delivery[]) {
    const { world, ledger } = this.#context;
    const inputs = deliveries.map(({ record }) =>
      Number(Buffer.from(record.value ?? []).toString()),
    );
    const transaction = this.#model.begin(inputs);
    const key = String(transaction.serial);
    const sends = inputs.flatMap((input) =>
      this.#model.commits.map((_, partition) => {
        return { topic: OUTPUT.name, partition, record: { key, value: String(input) } };
      }),
    );
    const acks = deliveries.map((delivery) => ({ consumer, lease: leaseIdOf(delivery) }));
    const result = await service.atomic.commit({ sends, acks });
    world.note(`transaction ${key} of inputs ${inputs}: ${JSON.stringify(result)}`);
    if (result.outcome !== 'unknown') this.#model.reveal(transaction, result.outcome);
    if (result.outcome === 'committed') ledger.acked++;
    if (result.outcome !== 'aborted') return world.branch(`atomic-${result.outcome}`);
    world.branch(result.areLeasesHeld ? 'atomic-refused' : 'atomic-aborted');
    for (const { lease } of result.areLeasesHeld ? acks : []) {
      consumer.settle(lease, { kind: 'release', delayMs: 0, detail: null });
    }
  }
}
