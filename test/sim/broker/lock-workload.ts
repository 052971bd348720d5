/**
 * The clients of the locks profile, which compete for the queue locks of one client group through
 * any node. Q1: no queue is granted to a second client while the first may rely on its lock.
 */
import { LOCK_MS } from '#src/groups/client/limits.js';
import { Violation } from '../world.js';
import type { BrokerNode } from './broker-node.js';
import { ServiceClient } from './delivery/service-client.js';
import type { ClientContext } from './kafka-client.js';
import { sleep, within } from './tasks.js';

const GROUP = 'orderly';
const CLIENTS = 5;
const QUEUES = 3;
/** As long as RocketMQ's clients rely on a lock. It leaves room for the fastest simulated clock. */
const TRUST_MS = LOCK_MS / 2;

export class LockWorkload {
  readonly #context: ClientContext;
  readonly #client: ServiceClient;
  readonly #holders = new Map<number, { clientId: string; untilMs: number }>();
  #clients: Promise<void>[] = [];
  #turns = 0;

  constructor(context: ClientContext, nodes: readonly BrokerNode[]) {
    this.#context = context;
    this.#client = new ServiceClient(context, nodes);
  }

  async start(): Promise<void> {
    await this.#client.retry(({ clientGroups }) => clientGroups.members(GROUP));
    this.#clients = Array.from({ length: CLIENTS }, async () => {
      while (this.#context.phase !== 'stopped') await this.#takeTurn();
    });
  }

  async finish(): Promise<void> {
    await within(this.#context.world, 'L1', 'a lock or unlock', Promise.all(this.#clients));
  }

  /** Each turn has a new client id, because an unlock that timed out may still arrive. */
  async #takeTurn(): Promise<void> {
    const { world, random } = this.#context;
    const clientId = `client-${this.#turns++}`;
    const partition = random.int(0, QUEUES);
    const queues = [{ topic: 't', partition }];
    let mayHold = false;
    for (let left = random.int(1, 5); left > 0; left--) {
      const untilMs = world.nowMs + TRUST_MS;
      const held = await this.#client.call((s) => s.clientGroups.lock(GROUP, clientId, queues));
      mayHold ||= held?.length !== 0;
      if (held?.length === 1) this.#onGrant(partition, clientId, untilMs);
      else world.branch(held === null ? 'lock-unavailable' : 'lock-refused');
      await sleep(world, random.int(0, held?.length === 1 ? 1_200 : 100));
    }
    if (this.#holders.get(partition)?.clientId === clientId) this.#holders.delete(partition);
    if (mayHold) await this.#client.retry((s) => s.clientGroups.unlock(GROUP, clientId, queues));
  }

  #onGrant(partition: number, clientId: string, untilMs: number): void {
    const { world } = this.#context;
    const holder = this.#holders.get(partition);
    world.note(`queue ${partition} is granted to ${clientId}`);
    if (holder !== undefined && holder.clientId !== clientId && holder.untilMs > world.nowMs) {
      throw new Violation(
        'Q1',
        `${clientId} got queue ${partition}, which ${holder.clientId} holds`,
      );
    }
    world.branch(holder?.clientId === clientId ? 'lock-renewed' : 'lock-granted');
    this.#holders.set(partition, { clientId, untilMs });
  }
}
