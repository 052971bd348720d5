/** A queue of the workload: its settings, the messages that it gets, and their history. */
import type { Prng } from '#src/base/prng.js';
import type { SubscriptionAudit } from '#src/delivery/audit-types.js';
import type { Client, SendOptions } from '#src/queue-client/public-types.js';
import type { MessageHistory } from '../../history/deliveries.js';

export const LEASE_MS = 15_000;
const KEYS = 60;
const UNSETTLED_STATES = ['available', 'scheduled', 'leased', 'retrying', 'deadLettering'] as const;

export type TestMessage = {
  readonly body: string;
  readonly options: SendOptions;
  /** Consumers release it until it reaches the delivery limit. */
  readonly isPoison: boolean;
  /** Known once a send is confirmed. */
  partition: number | null;
  readonly history: MessageHistory;
};

type DeadLetter = {
  readonly offset: number;
  readonly value: string;
  readonly deadLetter: MessageHistory['deadLetters'][number];
};

export class TestQueue {
  readonly name: string;
  readonly isOrdered: boolean;
  readonly deliveryLimit: number;
  /** By body, so a damaged message is unknown. */
  readonly messages = new Map<string, TestMessage>();
  readonly #deadOffsets = new Set<number>();
  readonly #random: Prng;

  constructor(random: Prng, prefix: string, isOrdered = false) {
    const suffix = random.pick(['.v2', '_EU', '-0']).repeat(random.int(1, 15));
    this.name = prefix + suffix;
    this.isOrdered = isOrdered;
    this.deliveryLimit = isOrdered ? Infinity : random.int(3, 6);
    this.#random = random;
  }

  async create(client: Client, topicConfigs: readonly string[]): Promise<void> {
    const configs = Object.fromEntries(topicConfigs.map((pair) => pair.split('=')));
    await client.createQueue(`${this.name}-dead`, { configs });
    await client.createQueue(this.name, {
      partitions: this.#random.int(2, 5),
      configs: {
        ...configs,
        'lease.ms': LEASE_MS,
        'retry.delays': '50ms,500ms',
        'dead.letter.topic': `${this.name}-dead`,
        'delivery.limit': this.isOrdered ? -1 : this.deliveryLimit,
        ordering: this.isOrdered ? 'key' : 'none',
        // The window outlasts any clock jump. The queue without one is trimmed during the run.
        'deduplication.window.ms': this.isOrdered ? '168h' : 0,
      },
    });
  }

  /** A relative delay starts at the node's time, so it needs a correct clock. */
  newMessage(isClockCorrect: boolean): TestMessage {
    const random = this.#random;
    // Delays and priorities may reorder a key.
    const varies = (chance: number): boolean => !this.isOrdered && random.chance(chance);
    const id = `${this.name}/${this.messages.size}`;
    const repeats = random.int(0, random.chance(0.03) ? 40_000 : 200);
    const body = `${id}:${random.pick(['x', 'é', '"\\', '日']).repeat(repeats)}`;
    const key = `ключ ${random.int(0, random.chance(0.1) ? 2 : KEYS)}`;
    const sentMs = Date.now();
    const delay = varies(0.3) ? random.int(1, 12_000) : 0;
    const dueMs = sentMs + delay;
    const hasTtl = varies(0.1);
    const options = {
      id,
      ...(varies(0.5) ? {} : { key }),
      ...(delay > 0 && (isClockCorrect && random.chance(0.5) ? { delay } : { deliverAt: dueMs })),
      ...(varies(0.3) && { priority: random.pick([1, 9, 255]) }),
      ...(hasTtl && { ttl: random.int(1, 1_000) }),
    };
    const orderKey = this.isOrdered ? key : null;
    const outcome = { commitMs: null, confirmedMs: Infinity, deliveries: [], deadLetters: [] };
    const history = { id, sentMs, dueMs, orderKey, hasTtl, ...outcome };
    const message = { body, options, isPoison: varies(0.04), partition: null, history };
    this.messages.set(body, message);
    return message;
  }

  async countUnsettled(client: Client): Promise<number> {
    type Counts = Record<(typeof UNSETTLED_STATES)[number], number>;
    const path = `/queues/${this.name}/subscriptions/${this.name}`;
    const counts = await client.request<Counts>('GET', path);
    return UNSETTLED_STATES.reduce((sum, state) => sum + counts[state], 0);
  }

  async audit(client: Client): Promise<SubscriptionAudit> {
    for (;;) {
      const audit = await client.request<SubscriptionAudit>('GET', `/queues/${this.name}/audit`);
      if (audit.unavailableCount === 0) return audit;
    }
  }

  /** Adds the new dead letters to the history. A damaged one leaves its message lost. */
  async readDeadLetters(client: Client): Promise<void> {
    const path = `/queues/${this.name}-dead/receive?max=1000&wait=500`;
    for (;;) {
      const { messages } = await client.request<{ messages: DeadLetter[] }>('POST', path);
      if (messages.length === 0) return;
      for (const { offset, value, deadLetter } of messages) {
        if (this.#deadOffsets.has(offset)) continue;
        this.#deadOffsets.add(offset);
        this.messages.get(value)?.history.deadLetters.push(deadLetter);
      }
    }
  }
}
