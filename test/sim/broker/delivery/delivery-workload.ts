/**
 * The clients of the delivery profile. After the faults, every subscription must drain, account for
 * each of its messages, and let its queue be trimmed.
 */
import type { DescribedSubscription } from '#src/service/queues/queue-types.js';
import { Violation } from '../../world.js';
import type { BrokerNode } from '../broker-node.js';
import type { ClientContext } from '../kafka-client.js';
import { eventually, sleep, within } from '../tasks.js';
import { type QueuePlan, SCHEDULED_TARGET, type SubscriptionPlan } from './delivery-plan.js';
import { QueueConsumer } from './queue-consumer.js';
import type { QueueModel } from './queue-model.js';
import { QueueProducer } from './queue-producer.js';
import { scheduleMessages } from './schedule-messages.js';
import { ServiceClient } from './service-client.js';

const TRACES_MAX = 60;

export class DeliveryWorkload {
  readonly #context: ClientContext;
  readonly #model: QueueModel;
  readonly #client: ServiceClient;
  readonly #producer: QueueProducer;
  #writers: Promise<void>[] = [];

  constructor(context: ClientContext, nodes: readonly BrokerNode[], model: QueueModel) {
    this.#context = context;
    this.#model = model;
    this.#client = new ServiceClient(context, nodes);
    this.#producer = new QueueProducer(context, this.#client, model);
  }

  async start(): Promise<void> {
    const { queue, deadLetters, hasScheduled } = this.#model.plan;
    await this.#create(deadLetters);
    await this.#create(queue);
    this.#consume(queue);
    const steps = [
      () => this.#producer.send(),
      () => this.#producer.send(),
      () => this.#producer.sendHalf(),
      () => this.#producer.answerChecks(),
      () => this.#redrive(),
    ];
    if (hasScheduled) {
      await this.#create(SCHEDULED_TARGET);
      const schedule = () => scheduleMessages(this.#context, this.#client, this.#model.scheduled);
      steps.push(schedule, schedule);
    }
    this.#writers = steps.map(async (step) => {
      while (this.#context.phase !== 'stopped') await step();
    });
  }

  async finish(): Promise<void> {
    const { world } = this.#context;
    const { plan, sent, logs } = this.#model;
    this.#consume(plan.deadLetters);
    await within(world, 'D8', 'a producer or a redrive', Promise.all(this.#writers));
    await eventually(world, 'D11', () => this.#model.scheduled.whyIncomplete());
    await within(world, 'D7', 'a decision', this.#producer.decideAll());
    await eventually(world, 'D8', () => {
      const missing = sent.find(({ expected, storedAt }) => expected === 'present' && !storedAt);
      return missing && `committed half message ${missing.serial} is not published`;
    });
    for (const subscription of [...plan.queue.subscriptions, ...plan.deadLetters.subscriptions]) {
      await within(world, 'D8', `draining ${subscription.name}`, this.#drain(subscription));
    }
    await eventually(world, 'D8', () => {
      const log = logs.find(({ startOffset, histories }) => startOffset < histories.length);
      return log && `${log.topic}-${log.partition} is only trimmed to ${log.startOffset}`;
    });
    if (!plan.isTraced) return;
    for (const subscription of [...plan.queue.subscriptions, ...plan.deadLetters.subscriptions]) {
      await within(world, 'D10', 'a trace', this.#checkTraces(subscription));
    }
  }

  async #create({ name, partitions, subscriptions }: QueuePlan): Promise<void> {
    const entries = Object.entries(this.#context.plan.topicConfigs);
    const configs = Object.fromEntries(entries.map(([key, value]) => [key, String(value)]));
    if (this.#model.plan.isTraced) configs['trace.enable'] = 'true';
    const queue = { name, partitions, configs, hasSubscription: false, mayExist: true };
    await this.#client.retry(({ queues }) => queues.create(queue));
    for (const subscription of subscriptions) {
      await this.#client.retry(({ queues }) =>
        queues.subscribe({ ...subscription, mayExist: true }),
      );
    }
  }

  /** The consumers run until the simulation ends. */
  #consume({ subscriptions }: QueuePlan): void {
    for (const subscription of subscriptions) {
      const consumer = new QueueConsumer(this.#context, this.#client, this.#model, subscription);
      const run = async (session: () => Promise<void>) => {
        for (;;) await session();
      };
      for (const kind of subscription.consumers) void run(() => consumer[kind]());
      if (this.#model.plan.hasSelectors) void run(() => consumer.push(true));
    }
  }

  /** Samples the messages, which have all been trimmed by now. */
  async #checkTraces(subscription: SubscriptionPlan): Promise<void> {
    const { world, random } = this.#context;
    const histories = this.#model.historiesOf(subscription);
    for (const history of histories.filter(() => random.chance(TRACES_MAX / histories.length))) {
      const { partition, offset } = history.message;
      const { messages } = await this.#client.retry((service) =>
        service.trace(subscription.topic, { partition, offset }, 1),
      );
      const traced = messages[0]?.subscriptions.find(({ name }) => name === subscription.name);
      if (traced !== undefined) world.branch('traced');
      history.onTrace(traced?.events ?? []);
    }
  }

  async #redrive(): Promise<void> {
    const { world, random } = this.#context;
    const { name } = this.#model.plan.deadLetters;
    const countMax = random.pick([1, 3, 20]);
    await sleep(world, random.int(0, 3_000));
    await this.#client.call(({ queues }) => queues.redrive({ topic: name, name }, { countMax }));
  }

  async #drain(subscription: SubscriptionPlan): Promise<void> {
    const { world } = this.#context;
    for (;;) {
      const { partitions, total } = await this.#client.retry((s) =>
        s.queues.describe(subscription),
      );
      world.trace(() => `${subscription.name} has ${JSON.stringify(partitions)}`);
      const endOf = (i: number) => this.#model.logOf(subscription.topic, i)?.histories.length;
      if (partitions.every((stats, i) => stats?.floor === endOf(i)))
        return this.#audit(subscription, total);
      await sleep(world, 500);
    }
  }

  #audit(subscription: SubscriptionPlan, { totals }: DescribedSubscription['total']): void {
    const { name, configs } = subscription;
    const histories = this.#model.historiesOf(subscription);
    for (const history of histories) history.forbid(!history.mayBeSettled, 'D1', 'is lost');
    const { acked, deadLettered, discarded, expired, dropped } = totals;
    if (dropped > 0) this.#context.world.branch('dropped-oldest');
    const moved = histories.filter(({ isMoved }) => isMoved).length;
    const isBalanced =
      acked + deadLettered + discarded + expired + dropped === histories.length &&
      deadLettered === ('dead.letter.topic' in configs ? moved : 0) &&
      (dropped === 0 || configs['overflow'] === 'drop-oldest');
    if (isBalanced) return;
    const actual = `${histories.length} messages and ${moved} moves`;
    throw new Violation('D1', `${name} counts ${JSON.stringify(totals)} for ${actual}`);
  }
}
