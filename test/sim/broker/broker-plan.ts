/** The plan of a whole-broker simulation: settings, load, faults and operations, as data. */
import {
  DELIVERY_TOPIC,
  HALF_MESSAGES_TOPIC,
  HOLDING_TOPICS,
  MQTT_SESSIONS_TOPIC,
  OFFSETS_TOPIC,
} from '#src/base/partition-key.js';
import { Prng } from '#src/base/prng.js';
import type { RuntimeTuning } from '#src/coordinator/limits.js';
import { PUBSUB_TOPIC } from '#src/delivery/filter/topic-patterns.js';
import { TOPIC } from '../node-config.js';
import {
  type Fault,
  makeFaults,
  makeSlowWrites,
  mergeFaults,
  type TimedFault,
} from '../plan-faults.js';
import { INPUT, OUTPUT } from './delivery/atomic-model.js';
import { type DeliveryPlan, makeDeliveryPlan, SCHEDULED_TARGET } from './delivery/delivery-plan.js';

export const BROKER_PROFILES = [
  'transactions',
  'compaction',
  'delivery',
  'locks',
  'atomic',
  'mqtt',
] as const;
export type BrokerProfile = (typeof BROKER_PROFILES)[number];

export const PARTITIONS = 2;
export const REPLICAS = 3;

/** Far above what a simulation writes, so only a fault takes a disk below it. */
export const FREE_BYTES_MIN = 1 << 30;

/** Described in `lasting-fault.ts`. */
export const LASTING_FAULTS = ['pause-all', 'lasting-cut', 'low-disk'] as const;
export type LastingFault = (typeof LASTING_FAULTS)[number];

/** Moments that a fault can be aimed at, because a random time rarely hits them. */
const STEPS = {
  transactions: ['transaction-state', 'marker'],
  compaction: ['cleaning', 'prefix-sync'],
  delivery: ['delivery-state', 'half-state', 'move'],
  locks: ['group-state'],
  mqtt: ['session-state'],
  atomic: ['delivery-state', 'half-state', 'move'],
} as const;
export type Step = (typeof STEPS)[BrokerProfile][number];

type NodeFault = Extract<Fault, { node: number }>;

/** Hits the node that takes the step, `delayMs` later, after `skips` such steps have passed. */
export type AimedFault = {
  readonly kind: 'aim';
  readonly step: Step;
  readonly skips: number;
  readonly delayMs: number;
  readonly fault: NodeFault;
};

export type BrokerOperation =
  | AimedFault
  /** A second process starts with the same transactional id, and the first keeps running. */
  | { readonly kind: 'zombie'; readonly producer: number }
  | { readonly kind: 'reassign'; readonly partition: number }
  | { readonly kind: 'delete-records'; readonly partition: number; readonly share: number };

export type Load = {
  /** One entry per transactional id. Version 2 is KIP-890's protocol. */
  readonly transactionVersions: readonly (1 | 2)[];
  readonly transactionTimeoutMs: number;
  readonly keys: number;
  readonly valueBytesMax: number;
  readonly tombstoneShare: number;
  readonly pauseMsMax: number;
  /** Share of the writes that arrive late, arrive twice or lose their response. */
  readonly requestFaultShare: number;
};

type Settings = Readonly<Record<string, string | number | boolean>>;

export type BrokerPlan = {
  readonly seed: number;
  readonly profile: BrokerProfile;
  readonly nodes: number;
  readonly settings: Settings;
  readonly topicConfigs: Settings;
  readonly coordinatorTuning: Partial<RuntimeTuning>;
  readonly load: Load;
  /** Replaces the Kafka clients and their topic. */
  readonly delivery?: DeliveryPlan;
  readonly delayMsMax: number;
  readonly syncMsMax: number;
  readonly prefixChunkBytes: number;
  /** Like the times of faults and operations, this counts from the topic's creation. */
  readonly faultsUntilMs: number;
  readonly faults: readonly TimedFault[];
  /** Follows the other faults, once the cluster has healed. */
  readonly lastingFault: LastingFault | null;
  readonly operations: readonly { readonly atMs: number; readonly operation: BrokerOperation }[];
};

export function makeBrokerPlan(seed: number, profile: BrokerProfile): BrokerPlan {
  const random = new Prng(seed);
  const isCompacted = profile === 'compaction';
  const nodes = random.pick([3, 3, 4]);
  const faultsUntilMs = random.int(5_000, 14_000);
  return withinGuarantee({
    seed,
    profile,
    nodes,
    settings: makeSettings(random.fork()),
    topicConfigs: makeTopicConfigs(random.fork(), profile),
    coordinatorTuning: {
      appendRecordsMax: random.pick([1, 2_000]),
      loadStepBytes: random.pick([200, 65_536]),
      snapshotRecordsMin: random.pick([5, 30, 10_000]),
    },
    load: makeLoad(random.fork(), !isCompacted || random.chance(0.6)),
    delayMsMax: random.pick([0.5, 3, 15]),
    syncMsMax: random.pick([1, 5, 30]),
    prefixChunkBytes: random.pick([200, 2_000, 1 << 20]),
    faultsUntilMs,
    faults: makeTimedFaults(random.fork(), nodes, faultsUntilMs),
    lastingFault: LASTING_FAULTS[seed % (LASTING_FAULTS.length + 1)] ?? null,
    operations: Array.from({ length: random.int(2, 14) }, () => ({
      atMs: random.int(0, faultsUntilMs),
      operation: makeOperation(random, profile),
    })).sort((a, b) => a.atMs - b.atMs),
    ...(profile === 'delivery' && { delivery: makeDeliveryPlan(random.fork(), seed) }),
  });
}

/**
 * A power cut that leaves a hole can put a replica into recovery. With another disk wiped, only one
 * voter would be left, and the partition would wait for an operator (reliability.md, known limits).
 */
function withinGuarantee(plan: BrokerPlan): BrokerPlan {
  if (!plan.faults.some(({ fault }) => fault.kind === 'wipe')) return plan;
  const withoutHoles = <F extends Fault>(fault: F): F =>
    'keep' in fault && fault.keep === 'random' ? { ...fault, keep: 'prefix' } : fault;
  return {
    ...plan,
    faults: plan.faults.map(({ atMs, fault }) => ({ atMs, fault: withoutHoles(fault) })),
    operations: plan.operations.map(({ atMs, operation }) => ({
      atMs,
      operation:
        operation.kind === 'aim'
          ? { ...operation, fault: withoutHoles(operation.fault) }
          : operation,
    })),
  };
}

/** The topics whose replicas are moved and corrupted. */
export function topicsOf({ profile, delivery }: BrokerPlan): string[] {
  if (profile === 'mqtt') return [MQTT_SESSIONS_TOPIC, PUBSUB_TOPIC];
  if (profile === 'locks') return [OFFSETS_TOPIC];
  if (profile === 'atomic') return [INPUT.name, OUTPUT.name, DELIVERY_TOPIC, HALF_MESSAGES_TOPIC];
  if (delivery === undefined) return [TOPIC];
  const { queue, deadLetters, hasScheduled } = delivery;
  const scheduled = hasScheduled ? [SCHEDULED_TARGET.name, HOLDING_TOPICS[0] as string] : [];
  return [queue.name, deadLetters.name, DELIVERY_TOPIC, HALF_MESSAGES_TOPIC, ...scheduled];
}

function makeTimedFaults(random: Prng, nodes: number, faultsUntilMs: number): TimedFault[] {
  const shape = { nodes, faultsUntilMs, profile: 'harsh', durability: 'synced' } as const;
  // With all faults of a harsh plan, few transactions and cleanings would complete.
  const share = random.pick([0.2, 0.5, 1]);
  const common = mergeFaults(makeFaults(random.fork(), shape), makeSlowWrites(random.fork(), shape))
    .filter(({ fault }) => fault.kind !== 'wipe' && fault.kind !== 'rot')
    .filter(() => random.chance(share));
  // Only this node ever loses synced data.
  const node = random.int(1, nodes + 1);
  const needingCopies = Array.from({ length: random.int(0, 5) }, () => {
    const flip = { kind: 'rot', node, isClean: random.chance(0.5), downMs: 200 } as const;
    const fault = random.pick<Fault>([
      { kind: 'kill', node: random.int(1, nodes + 1), downMs: faultsUntilMs },
      { kind: 'isolate', node: random.int(1, nodes + 1), forMs: 3_000 },
      { kind: 'wipe', node, downMs: 200 },
      { ...flip, file: 'log' },
      { ...flip, file: random.pick(['log', 'index'] as const) },
    ]);
    return { atMs: random.int(0, faultsUntilMs), fault };
  });
  return mergeFaults(common, needingCopies);
}

function makeSettings(random: Prng): Settings {
  return {
    'auto.leader.rebalance.enable': random.chance(0.5),
    'coordinator.verify.interval.ms': 1,
    'log.free.bytes.min': FREE_BYTES_MIN,
    'log.scrub.interval.ms': 5_000,
    'log.wal.file.bytes': 64 << 10,
    'log.wal.batch.files.max': random.pick([2, 4]),
    'replica.lag.time.max.ms': random.pick([1_000, 10_000]),
    'replica.selector.class': 'org.apache.kafka.common.replica.RackAwareReplicaSelector',
    'offsets.topic.num.partitions': 1,
    'transaction.state.log.num.partitions': random.pick([1, 2]),
    'log.cleaner.replica.wait.ms': random.pick([0, 0, 1_000, 60_000]),
    'log.cleaner.backoff.ms': random.pick([100, 500]),
    'log.cleaner.dedupe.buffer.size': random.pick([1_024, 65_536]),
  };
}

function makeTopicConfigs(random: Prng, profile: BrokerProfile): Settings {
  const segments = {
    'segment.bytes': random.pick([1_024, 4_096, 65_536]),
    'index.interval.bytes': random.pick([1, 256, 4_096]),
  };
  if (profile === 'delivery') return { ...segments, 'queue.retention.ms': random.pick([0, 2_000]) };
  if (profile !== 'compaction') return segments;
  const delayMs = random.pick([700, 700, 3_000]);
  return {
    ...segments,
    'cleanup.policy': random.pick(['compact', 'compact', 'compact,delete']),
    'delete.retention.ms': random.pick([0, 500, 3_000]),
    'min.compaction.lag.ms': random.pick([0, 0, 700]),
    // Either gets an idle log cleaned. A topic with a maximum lag bypasses the data WAL.
    ...(random.chance(0.35)
      ? { 'max.compaction.lag.ms': delayMs, 'min.cleanable.dirty.ratio': random.pick([0.01, 0.5]) }
      : { 'segment.ms': delayMs, 'min.cleanable.dirty.ratio': 0 }),
  };
}

function makeLoad(random: Prng, hasTransactions: boolean): Load {
  const producers = hasTransactions ? random.int(1, 4) : 0;
  return {
    transactionVersions: Array.from({ length: producers }, () => random.pick([1, 2] as const)),
    transactionTimeoutMs: random.pick([700, 3_000]),
    keys: random.pick([3, 20, 150]),
    valueBytesMax: random.pick([8, 100, 600]),
    tombstoneShare: random.pick([0.05, 0.3]),
    pauseMsMax: random.pick([80, 250]),
    requestFaultShare: random.pick([0, 0.03, 0.15]),
  };
}

function makeOperation(random: Prng, profile: BrokerProfile): BrokerOperation {
  const draw = random.float();
  const partition = random.int(0, PARTITIONS);
  if (draw >= 0.2 && draw < 0.45) return { kind: 'reassign', partition };
  if (profile === 'transactions' || profile === 'compaction') {
    if (draw < 0.2) return { kind: 'zombie', producer: random.int(0, 3) };
    if (draw < 0.55) return { kind: 'delete-records', partition, share: random.float() };
  }
  const node = 0;
  const downMs = random.pick([20, 1_500]);
  const forMs = random.pick([50, 1_500]);
  return {
    kind: 'aim',
    step: random.pick<Step>(STEPS[profile]),
    skips: random.int(0, 12),
    delayMs: random.pick([0, 1, 10, 40]) * random.float(),
    fault: random.pick<NodeFault>([
      { kind: 'kill', node, downMs },
      { kind: 'kill-in-write', node, writes: random.int(0, 4), downMs },
      { kind: 'power', node, keep: 'none', downMs },
      { kind: 'power', node, keep: 'random', downMs },
      { kind: 'full-disk', node, forMs },
      { kind: 'isolate', node, forMs },
      { kind: 'pause', node, forMs },
    ]),
  };
}
