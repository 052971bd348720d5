/** The queues and subscriptions of a delivery simulation, as data. */
import type { Prng } from '#src/base/prng.js';

export type SubscriptionPlan = {
  readonly topic: string;
  readonly name: string;
  readonly configs: Readonly<Record<string, string>>;
  readonly consumers: readonly ('push' | 'pull')[];
};

export type QueuePlan = {
  readonly name: string;
  readonly partitions: number;
  readonly subscriptions: readonly SubscriptionPlan[];
};

export type DeliveryPlan = {
  readonly queue: QueuePlan;
  /** Redriven during the faults, and consumed after them. */
  readonly deadLetters: QueuePlan;
  readonly isTraced: boolean;
  readonly hasScheduled: boolean;
  /** Also gives messages a group. */
  readonly hasSelectors: boolean;
  readonly producerGroup: string;
  /** The chance that a message has a delay, and likewise a priority and a TTL. */
  readonly attributeShare: number;
  /** Share of the deliveries that are not acknowledged. */
  readonly failureShare: number;
};

/** Receives the scheduled messages, and has no consumers. */
export const SCHEDULED_TARGET: QueuePlan = { name: 'target', partitions: 2, subscriptions: [] };

const TOPIC_CHARACTERS = [...'abXZ019._-'];
const NAME_CHARACTERS = [...'aZ0 /%:#,"é队🙂'];

export function makeDeliveryPlan(random: Prng, seed: number): DeliveryPlan {
  const name = (prefix: string, characters: readonly string[]) =>
    prefix +
    Array.from({ length: random.pick([1, 8, 60]) }, () => random.pick(characters)).join('');
  const topic = name('q', TOPIC_CHARACTERS);
  const dead = name('d', TOPIC_CHARACTERS);
  const subscriptions = Array.from({ length: random.int(1, 3) }, (_, i) => ({
    topic,
    name: i === 0 ? topic : name('s', NAME_CHARACTERS),
    configs: makeConfigs(random, dead),
    consumers: Array.from({ length: random.int(1, 4) }, () =>
      random.pick(['push', 'pull'] as const),
    ),
  }));
  return {
    queue: { name: topic, partitions: random.int(1, 4), subscriptions },
    deadLetters: {
      name: dead,
      partitions: random.int(1, 3),
      subscriptions: [{ topic: dead, name: dead, configs: {}, consumers: ['pull'] }],
    },
    isTraced: seed % 5 === 0,
    hasScheduled: seed % 5 === 3,
    hasSelectors: seed % 10 === 2,
    producerGroup: name('g', NAME_CHARACTERS),
    attributeShare: random.pick([0, 0.1, 0.4]),
    failureShare: random.pick([0.1, 0.3, 0.6]),
  };
}

function makeConfigs(random: Prng, deadLetterTopic: string): Record<string, string> {
  const sometimes = (share: number, configs: Record<string, string>) =>
    random.chance(share) ? configs : {};
  return {
    ordering: random.pick(['none', 'key']),
    'priority.max': random.pick(['0', '3', '255']),
    ...sometimes(0.5, { 'retry.delays': random.pick(['50', '400,900']) }),
    ...sometimes(0.2, { 'message.ttl.ms': '2500' }),
    ...sometimes(0.75, {
      'dead.letter.topic': deadLetterTopic,
      'delivery.limit': random.pick(['1', '2', '5']),
    }),
    ...sometimes(0.3, {
      ...random.pick<Record<string, string>>([
        { 'max.length': '8' },
        { 'max.length.bytes': '20000' },
      ]),
      overflow: random.pick(['reject', 'drop-oldest']),
    }),
  };
}
