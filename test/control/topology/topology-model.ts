/** Builders of topology changes, random sequences of them, and the invariants of their results. */
import type { Prng } from '#src/base/prng.js';
import type { ClusterImage } from '#src/control/image/image.js';
import type { Changes, NewExchange, TopologyChange } from '#src/control/image/topology/changes.js';
import { findExchange, findQueue, queueSubscription } from '#src/control/image/topology/lookup.js';
import { packTopology, unpackTopology } from '#src/control/image/topology/topology-image.js';
import type { Arguments, Binding, Policy } from '#src/control/image/topology/topology-types.js';

export const VHOST = 'amqp';

const PLAIN = { vhost: VHOST, isDurable: true, isAutoDelete: false, arguments: {} };

export const PUT_VHOST = { type: 'putVhost', name: VHOST, defaultQueueType: 'classic' } as const;

export function exchange(name: string, type: string, more: Partial<NewExchange> = {}) {
  const declared = { ...PLAIN, name, type, isInternal: false, ...more };
  return { type: 'declareExchange', exchange: declared } as const;
}

export function queue(name: string, more: Partial<Changes['declareQueue']> = {}) {
  const shared = { owner: null, connectionId: null, isServerNamed: false };
  return { type: 'declareQueue', ...PLAIN, name, ...shared, ...more } as const;
}

export function deleteQueue(name: string, vhost = VHOST): TopologyChange {
  return { type: 'deleteQueue', vhost, name, connectionId: null, topicId: null, ifUnused: false };
}

/** A destination that starts with `x` is an exchange. */
export function bind(source: string, destination: string, routingKey = '', args: Arguments = {}) {
  const destinationType = destination.startsWith('x') ? 'exchange' : 'queue';
  const ends = { vhost: VHOST, source, destinationType, destination } as const;
  const binding: Binding = { ...ends, routingKey, arguments: args };
  return { type: 'bind', binding, connectionId: null } as const;
}

export function policy(name: string, definition: Arguments, more: Partial<Policy> = {}) {
  const scope = { vhost: VHOST, pattern: '', applyTo: 'all', priority: 0 } as const;
  return { type: 'putPolicy', policy: { name, definition, ...scope, ...more } } as const;
}

export function ownerOn(image: ClusterImage, nodeId: number, serial: number) {
  const incarnation = image.brokers.get(nodeId)?.incarnation ?? '';
  const topicId = `~${nodeId}~${String(serial).padStart(22, '0')}`;
  return { nodeId, incarnation, connectionId: `c${nodeId}`, topicId };
}

export function randomChange(random: Prng, image: ClusterImage): TopologyChange {
  const [x, y, q] = [`x${random.int(0, 3)}`, `x${random.int(0, 3)}`, `q${random.int(0, 3)}`];
  const binding = bind(x, random.pick([y, q]), random.pick(['a', 'b']));
  const owner = ownerOn(image, random.int(1, 4), random.int(0, 2 ** 31));
  if (!image.topology.vhosts.has(VHOST)) return PUT_VHOST;
  if (random.chance(0.01)) return { type: 'deleteVhost', name: VHOST };
  if (random.chance(0.7)) {
    return random.pick([
      exchange(x, 'direct', { isAutoDelete: random.chance(0.5) }),
      queue(q, { owner: random.chance(0.5) ? owner : null }),
      binding,
    ]);
  }
  return random.pick<TopologyChange>([
    { ...binding, type: 'unbind' },
    { type: 'deleteExchange', vhost: VHOST, name: x, ifUnused: random.chance(0.5) },
    deleteQueue(q),
    { type: 'deleteExclusiveQueues', connectionId: owner.connectionId },
    policy('p', { 'message-ttl': random.int(1, 4), 'alternate-exchange': y }, { pattern: '[01]' }),
    { type: 'deletePolicy', vhost: VHOST, name: 'p' },
  ]);
}

/** Describes an invariant that the image breaks at the end of a batch. */
export function topologyViolation(image: ClusterImage): string | null {
  const packed = packTopology(image.topology);
  const { size, bindingsTo, queuesByTopicId } = image.topology;
  if (unpackTopology(packed).size !== size) return 'the size is wrong';
  if ([...bindingsTo.values()].flat().length !== packed.bindings.length) return 'bindings differ';
  if (queuesByTopicId.size !== packed.queues.length) return 'queues differ';
  for (const { vhost, source, destinationType, destination } of packed.bindings) {
    const find = destinationType === 'queue' ? findQueue : findExchange;
    if (findExchange(image, vhost, source) && find(image, vhost, destination)) continue;
    return `the binding of ${destination} to ${source} dangles`;
  }
  for (const each of packed.queues) {
    const ttlMs = queueSubscription(image, each)?.policy.ttlMs;
    if (ttlMs !== (each.settings.messageTtlMs ?? null)) return `${each.name} has TTL ${ttlMs}`;
    if (image.topicsById.has(each.topicId) === !!each.owner) return `${each.name}: wrong storage`;
  }
  const leak = [...image.subscriptions.values()].find(
    ({ name, topicId }) => name.startsWith(`${VHOST}.`) && !queuesByTopicId.has(topicId),
  );
  return leak === undefined ? null : `${leak.name} has outlived its queue`;
}
