/** RabbitMQ's rules for declaring and deleting queues. Pure. */
import { DEAD_LETTER_QUEUE } from '../../../delivery/activemq-queues.js';
import { consumerCount } from '../consumers.js';
import type { ClusterImage } from '../image.js';
import { isOwnedQueueName } from '../reserved-names.js';
import type { Changes, QueueDeclaration } from './changes.js';
import { hasDelayedExchange, isDelayQueue } from './delay-queue.js';
import { findQueue, hasVhost, queueByTopicId, queueSubscription } from './lookup.js';
import { COMPARED_ARGUMENTS, mergeSettings, refuseQueueArguments } from './queue-arguments.js';
import {
  failed,
  forbidden,
  locked,
  noVhost,
  refuseInequivalent,
  refuseLocked,
  refuseReserved,
  subject,
  type TopologyRefusal,
  type Verdict,
} from './refusals.js';
import {
  DEFAULT_VHOST,
  type Declared,
  QUEUE_TYPES,
  type Queue,
  type QueueType,
} from './topology-types.js';

type Declaration = Changes['declareQueue'];

export function checkQueueDeclaration(image: ClusterImage, wanted: Declaration): Verdict {
  const { vhost, name } = wanted;
  if (!hasVhost(image, vhost)) return noVhost(vhost);
  const type = declaredType(image, wanted);
  const queue = findQueue(image, vhost, name);
  if (queue === undefined) return refuseNewQueue(wanted, type);
  if (queue.owner?.connectionId !== wanted.owner?.connectionId) return locked(queue);
  if (queueByTopicId(image, queue.topicId) === undefined) {
    return refuseNewQueue(wanted, type) ?? refuseAdoption(image, queue, wanted, type);
  }
  const what = subject('queue', queue);
  // An exclusive queue is never durable, and an adopted topic always is.
  const hasDurability = queue.owner === null && !queue.isAdopted;
  const flags = ({ isDurable, isAutoDelete }: Declared) => ({
    durable: hasDurability && isDurable,
    auto_delete: isAutoDelete,
  });
  return (
    refuseInequivalent(what, flags(wanted), flags(queue)) ??
    refuseInequivalent(what, wanted.arguments, queue.arguments, COMPARED_ARGUMENTS) ??
    refuseInequivalent(what, { 'x-queue-type': type }, { 'x-queue-type': queue.type }) ??
    'unchanged'
  );
}

/** Valid only if {@link refuseNewQueue} accepts it. */
export function declaredType(image: ClusterImage, wanted: Declaration): QueueType {
  const isClassicOnly = wanted.isServerNamed || classicProperty(wanted) !== null;
  const inherited = isClassicOnly ? undefined : image.topology.vhosts.get(wanted.vhost);
  const { 'x-queue-type': type = inherited?.defaultQueueType ?? 'classic' } = wanted.arguments;
  return type as QueueType;
}

export function refuseNewQueue(wanted: Declaration, type: QueueType): TopologyRefusal | null {
  const what = subject('queue', wanted);
  const reserved = wanted.isServerNamed ? null : refuseReserved('queue', wanted.name);
  if (reserved !== null) return reserved;
  const shared = refuseSharedName(wanted, type);
  if (shared !== null) return shared;
  if (!QUEUE_TYPES.includes(type)) {
    const detail = `unsupported queue type ${JSON.stringify(type)}`;
    return failed(`invalid arg 'x-queue-type' for ${what}: ${detail}`);
  }
  const invalid = refuseQueueArguments(wanted, type, wanted.arguments);
  if (invalid !== null || type === 'classic') return invalid;
  if (wanted.isServerNamed) {
    return failed(`Cannot declare a server-named queue for type rabbit_${type}_queue`);
  }
  const property = classicProperty(wanted);
  return property === null ? null : failed(`invalid property '${property}' for ${what}`);
}

export function checkQueueDeletion(image: ClusterImage, change: Changes['deleteQueue']): Verdict {
  const queue = findQueue(image, change.vhost, change.name);
  if (!queue || (change.topicId ?? queue.topicId) !== queue.topicId) return 'unchanged';
  if (isDelayQueue(queue) && hasDelayedExchange(image, queue.vhost)) {
    return forbidden(`${subject('queue', queue)} holds the messages of delayed exchanges`);
  }
  const subscription = change.ifUnused ? queueSubscription(image, queue) : undefined;
  const isUsed = subscription !== undefined && consumerCount(image, subscription.id) > 0;
  return (
    refuseLocked(queue, change.connectionId) ??
    (isUsed ? failed(`${subject('queue', queue)} in use`) : null)
  );
}

const LIMIT_ARGUMENTS = ['x-max-length', 'x-max-length-bytes', 'x-message-ttl'];

/** Other connections depend on these queues. */
function refuseSharedName(wanted: Declaration, type: QueueType): TopologyRefusal | null {
  const { vhost, name, owner, isAutoDelete } = wanted;
  if (vhost !== DEFAULT_VHOST) return null;
  const what = subject('queue', wanted);
  if (isOwnedQueueName(name) && owner === null) {
    return forbidden(`${what} has a name that is reserved for JMS connections`);
  }
  if (name !== DEAD_LETTER_QUEUE) return null;
  const isTemporary = isAutoDelete || wanted.arguments['x-expires'] !== undefined;
  if (owner !== null || isTemporary || type === 'stream') {
    return forbidden(`${what} holds dead letters, and cannot be exclusive, temporary or a stream`);
  }
  const limit = LIMIT_ARGUMENTS.find((argument) => wanted.arguments[argument] !== undefined);
  if (limit === undefined) return null;
  return forbidden(`${what} holds all clients' dead letters: use a policy instead of '${limit}'`);
}

/** The first property that only a classic queue may have. */
function classicProperty({ isAutoDelete, owner, isDurable }: QueueDeclaration): string | null {
  if (isAutoDelete) return 'auto-delete';
  if (owner !== null) return 'exclusive-owner';
  return isDurable ? null : 'non-durable';
}

/** A declaration must not shorten the life of what another protocol has created. */
function refuseAdoption(image: ClusterImage, queue: Queue, wanted: Declaration, type: QueueType) {
  const settings = mergeSettings(type, wanted.arguments, {});
  const prefix = `${subject('queue', queue)} is an existing topic`;
  if (type === 'stream') {
    const retention = settings.ageMsMax ?? settings.lengthBytesMax ?? settings.segmentBytes;
    return retention === undefined ? null : failed(`${prefix}, whose configs set its retention`);
  }
  const isTemporary = wanted.isAutoDelete || settings.expiresMs !== undefined;
  if (!isTemporary || queueSubscription(image, queue) === undefined) return null;
  return failed(`${prefix} with a subscription, and cannot become auto-delete or expire`);
}
