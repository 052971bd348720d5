/**
 * The permissions that topology changes need. As in RabbitMQ, whatever makes the broker forward
 * messages needs READ on their source and WRITE on their destination.
 */
import type { ClusterImage } from '../../control/image/image.js';
import type { QueueDeclaration, TopologyChange } from '../../control/image/topology/changes.js';
import { findQueue, queueByTopicId } from '../../control/image/topology/lookup.js';
import { exchangeResource, queueResource } from '../../control/image/topology/resources.js';
import type { Binding, Named } from '../../control/image/topology/topology-types.js';
import { type AclOperation, CLUSTER_RESOURCE } from '../../security/acl/acl-binding.js';
import { type Permission, subscriptionPermissions } from './subscription-rules.js';

export function changePermissions(image: ClusterImage, change: TopologyChange): Permission[] {
  switch (change.type) {
    case 'declareExchange': {
      const { exchange } = change;
      const name = exchange.arguments['alternate-exchange'];
      const needed = [onExchange('CREATE', exchange)];
      if (typeof name !== 'string') return needed;
      return [...needed, onExchange('READ', exchange), onExchange('WRITE', { ...exchange, name })];
    }
    case 'deleteExchange':
      return [onExchange('DELETE', change)];
    case 'declareQueue':
      return declarationPermissions(image, change);
    case 'adoptTopic':
      return queuePermissions(image, 'READ', change);
    case 'deleteQueue':
      return [onQueue(image, 'DELETE', change), ...queuePermissions(image, 'DELETE', change)];
    case 'bind':
    case 'unbind':
      return bindingPermissions(image, change.binding);
    default:
      return [['ALTER', 'CLUSTER', CLUSTER_RESOURCE]];
  }
}

/** On an ordinary topic, the queue's subscription also counts as a group. */
export function queuePermissions(
  image: ClusterImage,
  operation: 'DESCRIBE' | 'READ' | 'DELETE',
  ref: Named,
): Permission[] {
  const queue = findQueue(image, ref.vhost, ref.name);
  if (!queue?.isAdopted || queue.type === 'stream') return [onQueue(image, operation, ref)];
  const { topic } = queue;
  return subscriptionPermissions(operation, image.topics.get(topic), { topic, name: topic });
}

function declarationPermissions(image: ClusterImage, queue: QueueDeclaration): Permission[] {
  const { vhost, arguments: args } = queue;
  const needed = [onQueue(image, 'CREATE', queue)];
  if (isUndeclaredTopic(image, queue)) {
    needed.push(...queuePermissions(image, 'READ', queue));
    const hasSettings = Object.keys(args).some((name) => name !== 'x-queue-type');
    if (hasSettings) needed.push(onQueue(image, 'ALTER_CONFIGS', queue));
  }
  const { 'x-dead-letter-exchange': name, 'x-dead-letter-routing-key': key } = args;
  if (typeof name !== 'string') return needed;
  // Without a fixed key, the default exchange reaches every queue, so it has its own permission.
  const target =
    name === '' && typeof key === 'string'
      ? onQueue(image, 'WRITE', { vhost, name: key })
      : onExchange('WRITE', { vhost, name });
  return [...needed, onQueue(image, 'READ', queue), target];
}

function bindingPermissions(image: ClusterImage, binding: Binding): Permission[] {
  const { vhost, source, destination: name } = binding;
  const destination = { vhost, name };
  const from = onExchange('READ', { vhost, name: source });
  if (binding.destinationType === 'exchange') return [onExchange('WRITE', destination), from];
  const needed = [onQueue(image, 'WRITE', destination), from];
  if (!isUndeclaredTopic(image, destination)) return needed;
  return [...needed, ...queuePermissions(image, 'READ', destination)];
}

/** Declaring or binding it subscribes to it. */
function isUndeclaredTopic(image: ClusterImage, { vhost, name }: Named): boolean {
  const queue = findQueue(image, vhost, name);
  return queue !== undefined && queueByTopicId(image, queue.topicId) === undefined;
}

function onQueue(image: ClusterImage, operation: AclOperation, queue: Named): Permission {
  return [operation, 'TOPIC', queueResource(image, queue)];
}

function onExchange(operation: AclOperation, exchange: Named): Permission {
  return [operation, 'TOPIC', exchangeResource(exchange)];
}
