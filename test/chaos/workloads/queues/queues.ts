/**
 * Consumers of every driver compete for two queues: one ordered by key, and one with delays,
 * priorities, TTLs, poison messages and half messages. They hold and settle at random.
 * amqplib has a third queue, behind exchanges.
 */
import { createClient } from '#src/queue-client/create-client.js';
import type { Client } from '#src/queue-client/public-types.js';
import { sleep } from '../../../support/wait-for.js';
import type { Fault } from '../../faults/fault.js';
import {
  type Action,
  checkAudit,
  checkDeliveries,
  type Delivery,
  type FaultPeriod,
  isOutstanding,
} from '../../history/deliveries.js';
import type { Workload, WorkloadOptions } from '../workload.js';
import { amqplibDriver } from './drivers/amqplib.js';
import type { Decision, Driver, Received } from './drivers/driver.js';
import { httpDriver } from './drivers/http.js';
import { javaShareDriver } from './drivers/java-share.js';
import { nodeClientDriver } from './drivers/node-client.js';
import { nsqjsDriver } from './drivers/nsqjs.js';
import { httpUrls } from './http-calls.js';
import { placementsOf } from './placement.js';
import { Producer } from './producer.js';
import { LEASE_MS, type TestMessage, TestQueue } from './test-queue.js';

const DRIVERS = {
  http: httpDriver,
  node: nodeClientDriver,
  java: javaShareDriver,
  nsqjs: nsqjsDriver,
  amqplib: amqplibDriver,
};
export const QUEUE_CLIENT_NAMES = Object.keys(DRIVERS);
/** A node stays in the cluster under these faults, so it must keep its connections too. */
const SURVIVED_FAULTS = new Set(['clock', 'delay']);
/** A node may learn this long after a fault that it was fenced. */
const RECOVERY_MS = 5_000;
const SENDERS_PER_QUEUE = 3;
const SEND_PAUSE_MS_MAX = 700;
const HOLD_MS_MAX = 2_000;
/** Consumers keep what they receive from this long before a kill until after it. */
const GATHER_MS = 1_500;
const DRAIN_MS_MAX = 60_000;

type Held = Received & { readonly message: TestMessage; readonly delivery: Delivery };

export class QueueWorkload implements Workload {
  readonly topics = {};
  readonly #options: WorkloadOptions;
  readonly #client: Client;
  readonly #drivers: readonly Driver[];
  /** With the driver that has the queue to itself, if any. */
  readonly #queues = new Map<TestQueue, Driver['ownQueue']>();
  readonly #faults: (FaultPeriod & Pick<Fault, 'nodes'>)[] = [];
  readonly #counts: Record<string, number> = {};
  /** Null unless a kill is about to happen. */
  #gathered: Held[] | null = null;
  #isStopped = false;

  constructor(options: WorkloadOptions) {
    this.#options = options;
    this.#client = createClient({ urls: httpUrls(options.cluster) });
    const { random, queueClients = QUEUE_CLIENT_NAMES } = options;
    this.#drivers = queueClients.map((name) => DRIVERS[name as keyof typeof DRIVERS]);
    if (this.#drivers.some(({ ownQueue }) => ownQueue === undefined)) {
      this.#queues.set(new TestQueue(random.fork(), 'ordered', true), undefined);
      this.#queues.set(new TestQueue(random.fork(), 'jobs'), undefined);
    }
    for (const { name, ownQueue } of this.#drivers) {
      if (ownQueue !== undefined) this.#queues.set(new TestQueue(random.fork(), name), ownQueue);
    }
  }

  async prepare(topicConfigs: readonly string[]): Promise<void> {
    for (const [queue, own] of this.#queues) {
      if (own === undefined) await queue.create(this.#client, topicConfigs);
      else await own.create(this.#options.cluster, queue);
    }
  }

  async run(): Promise<void> {
    const { cluster, random } = this.#options;
    const producer = new Producer(this.#client, httpUrls(cluster), random.fork());
    const consumers = new AbortController();
    const consuming = Promise.all(
      this.#drivers.map((each) => this.#consume(each, consumers.signal)),
    );
    const producing = [...this.#queues.keys()].map(async (queue) => {
      await Promise.all(
        Array.from({ length: SENDERS_PER_QUEUE }, () => this.#produce(producer, queue)),
      );
      await this.#drainAndCheck(queue);
    });
    try {
      await Promise.race([Promise.all(producing), consuming]);
    } finally {
      consumers.abort();
      await this.#client.close();
    }
    await consuming;
  }

  stop(): void {
    this.#isStopped = true;
  }

  async beforeFault({ kind, nodes }: Fault): Promise<void> {
    this.#faults.push({ kind, nodes, startMs: Date.now(), endMs: Infinity });
    // Sends with a relative delay must arrive before the clock jumps.
    if (kind === 'clock') await sleep(GATHER_MS);
    if (kind === 'kill') await this.#holdAcrossKill(nodes[0] as number);
  }

  afterFault(): void {
    (this.#faults.at(-1) as FaultPeriod).endMs = Date.now();
  }

  judge(): Promise<Record<string, number>> {
    return Promise.resolve(this.#counts);
  }

  async #produce(producer: Producer, queue: TestQueue): Promise<void> {
    const random = this.#options.random.fork();
    const own = this.#queues.get(queue);
    while (!this.#isStopped) {
      const fault = this.#faults.at(-1);
      const isClockCorrect = fault?.kind !== 'clock' || fault.endMs < Infinity;
      if (own !== undefined) await own.send(queue.newMessage(isClockCorrect));
      else if (!queue.isOrdered && random.chance(0.25)) {
        // A half message gets its timestamp later, when a clock may be wrong.
        await producer.sendHalf(queue, queue.newMessage(false));
      } else await producer.send(queue, queue.newMessage(isClockCorrect));
      await sleep(random.int(0, SEND_PAUSE_MS_MAX));
    }
  }

  async #consume(driver: Driver, signal: AbortSignal): Promise<void> {
    const { cluster, log, progress } = this.#options;
    const missing = driver.missing?.() ?? null;
    if (missing !== null) return log(`skipping ${driver.name}: ${missing}`);
    this.#counts[`deliveries to ${driver.name}`] = 0;
    const received = progress.operation(`deliveries to ${driver.name}`, 'either');
    await driver.consume({
      cluster,
      queues: [...this.#queues].filter(([, own]) => own === driver.ownQueue).map(([q]) => q.name),
      signal,
      handle: (each) => {
        received(Date.now());
        return this.#handle(driver, each);
      },
      onDisconnect: (node, reason) => this.#checkDisconnect(driver, node, reason),
    });
  }

  #checkDisconnect({ name }: Driver, node: number, reason: string): void {
    const wasHit = this.#faults.some(
      ({ kind, nodes, endMs }) =>
        nodes.includes(node) && !SURVIVED_FAULTS.has(kind) && Date.now() < endMs + RECOVERY_MS,
    );
    const text = `round ${this.#faults.length}: ${name} lost node ${node}: ${reason}`;
    this.#options.log(text);
    if (!wasHit) this.#options.report('D8', `${text}, although no fault hit that node`);
  }

  async #handle(driver: Driver, received: Received): Promise<Decision> {
    const { random, report } = this.#options;
    const { queue, body, attempt, requestedMs = null } = received;
    const message = [...this.#queues.keys()].find(({ name }) => name === queue)?.messages.get(body);
    if (message === undefined) {
      report('K2', `${driver.name} received ${body.slice(0, 80)} from ${queue}`);
      return { action: 'ack', confirm: () => undefined };
    }
    let action: Action = driver.canReject && random.chance(0.08) ? 'reject' : 'ack';
    if (message.isPoison || random.chance(0.12)) action = 'release';
    const delivery: Delivery = {
      consumer: driver.name,
      attempt,
      requestedMs,
      receivedMs: Date.now(),
      action,
      settleMs: Infinity,
      isConfirmed: false,
      isHeldInFailover: false,
    };
    message.history.deliveries.push(delivery);
    this.#count(`deliveries to ${driver.name}`);
    if (this.#gathered !== null) {
      this.#gathered.push({ ...received, message, delivery });
      await sleep(GATHER_MS + random.int(0, HOLD_MS_MAX));
    } else if (random.chance(0.15)) await sleep(random.int(0, HOLD_MS_MAX));
    delivery.settleMs = Date.now();
    const confirm = (): void => {
      delivery.isConfirmed = true;
    };
    return { action, confirm };
  }

  /** Marks the leases that must survive the kill of `victim`, which follows at once. */
  async #holdAcrossKill(victim: number): Promise<void> {
    const address = this.#options.cluster.bootstrap[victim - 1] as string;
    const gathered: Held[] = [];
    this.#gathered = gathered;
    await sleep(GATHER_MS);
    this.#gathered = null;
    for (const { name } of this.#queues.keys()) {
      const placements = await placementsOf(address, name);
      for (const { queue, message, delivery, sessionNode } of gathered) {
        const placement = placements[placements.length === 1 ? 0 : (message.partition ?? -1)];
        if (queue !== name || placement?.dispatcher !== victim) continue;
        const node = sessionNode === 'data-leader' ? placement.leader : sessionNode;
        if (node === victim || delivery.settleMs < Infinity) continue;
        delivery.isHeldInFailover = true;
        this.#count(`messages held by ${delivery.consumer} while their dispatcher was killed`);
      }
    }
  }

  async #drainAndCheck(queue: TestQueue): Promise<void> {
    const messages = [...queue.messages.values()].map(({ history }) => history);
    const endMs = performance.now() + DRAIN_MS_MAX;
    let unsettledCount: number;
    do {
      unsettledCount = await queue.countUnsettled(this.#client);
      await queue.readDeadLetters(this.#client);
    } while ((unsettledCount > 0 || messages.some(isOutstanding)) && performance.now() < endMs);
    const settings = { leaseMs: LEASE_MS, deliveryLimit: queue.deliveryLimit };
    checkDeliveries(
      { ...settings, messages, faults: this.#faults, unsettledCount },
      this.#options.report,
    );
    if (unsettledCount === 0)
      checkAudit(messages, await queue.audit(this.#client), this.#options.report);
    for (const { confirmedMs, commitMs, deadLetters } of messages) {
      if (confirmedMs < Infinity) this.#count('queue messages confirmed');
      if (commitMs !== null)
        this.#count(`half messages ${commitMs < Infinity ? 'committed' : 'rolled back'}`);
      for (const { reason } of deadLetters) this.#count(`dead letters (${reason})`);
    }
  }

  #count(event: string): void {
    this.#counts[event] = (this.#counts[event] ?? 0) + 1;
  }
}
