/** A push or pull consumer that acks, releases, rejects, extends and outlasts its leases. */
import type { Disposition } from '#src/delivery/dispatcher-calls.js';
import {
  type Delivery,
  leaseIdOf,
  type SettleResult,
} from '#src/service/delivery/delivery-types.js';
import type { ShardService } from '#src/service/service.js';
import { WALL_START_MS } from '../../node-clock.js';
import { Violation } from '../../world.js';
import type { BrokerNode } from '../broker-node.js';
import type { ClientContext } from '../kafka-client.js';
import { sleep } from '../tasks.js';
import type { SubscriptionPlan } from './delivery-plan.js';
import { type Lease, SKEW_MS } from './message-history.js';
import { EVEN_SELECTOR, type QueueModel } from './queue-model.js';
import type { ServiceClient } from './service-client.js';

type Settle = (disposition: Disposition) => Promise<SettleResult>;

const LEASES_MS = [400, 1_000];
/** Long enough never to shorten a lease, whatever the skew. */
const EXTENSION_MS = 1_500;
const FAILURES: readonly Disposition[] = [
  { kind: 'release', delayMs: null, detail: null },
  { kind: 'release', delayMs: 0, detail: 'busy' },
  { kind: 'release', delayMs: 700, detail: null },
  { kind: 'reject', detail: 'ungültig\n' },
];

export class QueueConsumer {
  readonly #context: ClientContext;
  readonly #client: ServiceClient;
  readonly #model: QueueModel;
  readonly #plan: SubscriptionPlan;

  constructor(
    context: ClientContext,
    client: ServiceClient,
    model: QueueModel,
    plan: SubscriptionPlan,
  ) {
    this.#context = context;
    this.#client = client;
    this.#model = model;
    this.#plan = plan;
  }

  /** Receives once. Each message is then settled on any node. */
  async pull(): Promise<void> {
    const { world, random } = this.#context;
    const { nowMs } = world;
    const leaseMs = random.pick(LEASES_MS);
    const options = { leaseMs, countMax: random.pick([1, 4, 50]), waitMs: random.pick([0, 2_000]) };
    const deliveries = await this.#client.call((service) =>
      service.delivery.receive(this.#resolve(service), options),
    );
    for (const { receipt, ...delivery } of deliveries ?? []) {
      world.branch('pulled');
      const lease = this.#leaseOf(delivery, nowMs, leaseMs);
      lease.heldUntilMs = (delivery.deadlineMs as number) - WALL_START_MS - SKEW_MS;
      void this.#process(delivery, lease, async (disposition) => {
        const results = await this.#client.call((service) =>
          service.delivery.settle(this.#resolve(service), [{ receipt, disposition }]),
        );
        const result = results?.[0] ?? 'UNAVAILABLE';
        if (result === 'malformed') throw new Violation('assert', `${receipt} is malformed`);
        return result;
      });
    }
  }

  /** Runs one session. After the faults it stays open, so that no reconnect hides a stall. */
  async push(isSelective = false): Promise<void> {
    await this.#client.call(
      (service, node) => new Promise<void>((end) => this.#open(service, node, isSelective, end)),
    );
  }

  #open(service: ShardService, node: BrokerNode, isSelective: boolean, end: () => void): void {
    const { world, random } = this.#context;
    const { nowMs } = world;
    const leaseMs = random.pick([null, ...LEASES_MS]);
    const inSession = (run: () => void) => node.service === service && node.turn(run);
    const settle = (delivery: Delivery, disposition: Disposition) =>
      new Promise<SettleResult>((done) => {
        inSession(() => consumer.settle(leaseIdOf(delivery), disposition, done) || done('stale'));
      });
    const consumer = service.delivery.consume(this.#resolve(service), {
      prefetch: random.pick([2, 5, Infinity]),
      leaseMs,
      selector: isSelective ? EVEN_SELECTOR : undefined,
      onMessages: (deliveries) => {
        for (const delivery of deliveries) {
          world.branch('pushed');
          const lease = this.#leaseOf(delivery, nowMs, leaseMs);
          if (isSelective) {
            world.branch('selected');
            this.#model.onSelected(delivery);
          }
          void this.#process(delivery, lease, (disposition) => settle(delivery, disposition));
        }
      },
      onExpired: () => world.branch('push-lease-lost'),
      onClosed: end,
    });
    world.after(random.int(200, 10_000), () => {
      if (this.#context.phase === 'faults') inSession(() => consumer.close(end));
    });
  }

  async #process(delivery: Delivery, lease: Lease, settle: Settle): Promise<void> {
    const { world, random, phase } = this.#context;
    const history = this.#model.onDelivery(this.#plan, delivery, lease);
    const request = async (disposition: Disposition) => {
      const onResult = history.onSettle(lease, disposition);
      const result = await settle(disposition);
      const { partition, offset } = history.message;
      world.note(`${disposition.kind} ${partition}@${offset} #${lease.attempt}: ${result}`);
      onResult(result);
    };
    if (phase === 'stopped') return request({ kind: 'ack' });
    if (random.chance(0.1)) await request({ kind: 'extend', leaseMs: EXTENSION_MS });
    await sleep(world, random.int(0, random.chance(0.15) ? 2_000 : 40));
    const isFailed = random.chance(this.#model.plan.failureShare);
    await request(isFailed ? random.pick(FAILURES) : { kind: 'ack' });
  }

  #leaseOf({ attempt, deadlineMs }: Delivery, askedAtMs: number, leaseMs: number | null): Lease {
    const startMs = deadlineMs === null ? 0 : deadlineMs - WALL_START_MS - (leaseMs as number);
    const grantedAfterMs = Math.max(askedAtMs, startMs - SKEW_MS);
    const seenAtMs = this.#context.world.nowMs;
    return { attempt, grantedAfterMs, seenAtMs, heldUntilMs: 0, retryAtMs: 0 };
  }

  #resolve({ queues }: ShardService) {
    return queues.resolve(this.#plan, 'READ').subscription;
  }
}
