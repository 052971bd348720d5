/** Concurrent changes of the AMQP topology in a control plan, and the check of their results. */
import type { Prng } from '#src/base/prng.js';
import type { ClusterImage } from '#src/control/image/image.js';
import { FEATURE_LEVEL_QUEUES, type MetadataRecord } from '#src/control/image/records.js';
import type { TopologyChange } from '#src/control/image/topology/changes.js';
import { checkChange } from '#src/control/image/topology/check-change.js';
import { INITIAL_TOPOLOGY, keyOf } from '#src/control/image/topology/topology-image.js';
import type { QueueOwner } from '#src/control/image/topology/topology-types.js';
import type { Outcome } from '#src/control/operations.js';
import { topologyViolation, VHOST } from '../../control/topology/topology-model.js';
import { Violation } from '../world.js';

/** The seed selects the change. */
export type TopologyStep = { readonly kind: 'topology'; readonly node: number; seed: number };

/** Share of the plans with such changes. */
const ROUTED = 0.2;

export function makeTopologyChanges(random: Prng, nodes: number, faultsUntilMs: number) {
  if (!random.chance(ROUTED)) return [];
  return Array.from({ length: random.int(20, 60) }).flatMap(() => {
    const atMs = random.float() * faultsUntilMs;
    return Array.from({ length: nodes }, (_, i) => {
      const operation: TopologyStep = { kind: 'topology', node: i + 1, seed: random.uint32() };
      return { atMs, operation };
    });
  });
}

/** Whether the record is about the topic or subscription of an AMQP queue. */
export function isQueueRecord({ topology }: ClusterImage, record: MetadataRecord): boolean {
  if (record.kind === 'create-topic') return record.name.startsWith(`${VHOST}.`);
  return 'topicId' in record && topology.queuesByTopicId.has(record.topicId);
}

/** `image` is at the end of a batch. */
export function checkTopology(image: ClusterImage): void {
  if (image.topology === INITIAL_TOPOLOGY) return;
  const isEarly = image.featureLevel < FEATURE_LEVEL_QUEUES;
  const violation = isEarly ? 'topology before its feature level' : topologyViolation(image);
  if (violation !== null) throw new Violation('M1', `${violation} at ${image.appliedOffset}`);
}

export function isTopologyResultTrue(
  image: ClusterImage,
  change: TopologyChange,
  error: Outcome['error'],
): boolean {
  const { vhosts, policies, queues } = image.topology;
  if (image.featureLevel < FEATURE_LEVEL_QUEUES) return error === 'UNSUPPORTED_VERSION';
  const verdict = checkChange(image, change);
  if (error === 'INVALID_REPLICATION_FACTOR') return verdict === null;
  if (error === 'STALE_BROKER_EPOCH') return 'owner' in change && isLost(image, change.owner);
  if (error !== null) return verdict !== 'unchanged' && verdict?.error === error;
  switch (change.type) {
    case 'deleteVhost':
      return !vhosts.has(change.name);
    case 'putPolicy':
      return policies.has(keyOf(VHOST, change.policy.name));
    case 'deletePolicy':
      return !policies.has(keyOf(VHOST, change.name));
    case 'deleteExclusiveQueues':
      return [...queues.values()].every(({ owner }) => owner?.connectionId !== change.connectionId);
    default:
      return verdict === 'unchanged';
  }
}

/** Names an exclusive queue that has outlived the process of its owner. */
export function orphanedQueue(image: ClusterImage): string | null {
  const queue = [...image.topology.queues.values()].find(({ owner }) => isLost(image, owner));
  return queue === undefined ? null : `exclusive queue ${queue.name} has outlived its owner`;
}

function isLost({ brokers }: ClusterImage, owner: QueueOwner | null): boolean {
  if (owner === null) return false;
  const broker = brokers.get(owner.nodeId);
  return broker?.incarnation !== owner.incarnation || broker.isFenced;
}
