/**
 * Checks a topology change against an image. The controller's verdict is final. Other threads use
 * theirs to skip changes that would do nothing. Pure.
 */
import type { ClusterImage } from '../image.js';
import type { TopologyChange } from './changes.js';
import {
  checkBinding,
  checkExchangeDeclaration,
  checkExchangeDeletion,
} from './check-exchanges.js';
import { checkQueueDeclaration, checkQueueDeletion } from './check-queues.js';
import { findQueue, hasVhost } from './lookup.js';
import { refusePolicy } from './policies.js';
import { failed, notFound, noVhost, type Verdict } from './refusals.js';
import { DEFAULT_VHOST, QUEUE_TYPES, type Vhost } from './topology-types.js';

export function checkChange(image: ClusterImage, change: TopologyChange): Verdict {
  switch (change.type) {
    case 'putVhost':
      return checkVhost(image, change);
    case 'deleteVhost':
      if (change.name === DEFAULT_VHOST) return failed('the default vhost cannot be deleted');
      return hasVhost(image, change.name) ? null : noVhost(change.name);
    case 'putPolicy':
      if (!hasVhost(image, change.policy.vhost)) return noVhost(change.policy.vhost);
      return refusePolicy(change.policy);
    case 'declareExchange':
      return checkExchangeDeclaration(image, change.exchange);
    case 'deleteExchange':
      return checkExchangeDeletion(image, change);
    case 'declareQueue':
      return checkQueueDeclaration(image, change);
    case 'adoptTopic':
      return findQueue(image, change.vhost, change.name) ? null : notFound('queue', change);
    case 'deleteQueue':
      return checkQueueDeletion(image, change);
    case 'bind':
    case 'unbind':
      return checkBinding(image, change);
    case 'deletePolicy':
    case 'deleteExclusiveQueues':
      return null;
  }
}

function checkVhost({ topology }: ClusterImage, { name, defaultQueueType }: Vhost): Verdict {
  if (!/^\P{Cc}+$/u.test(name)) return failed('a vhost name must be printable and not empty');
  if (!QUEUE_TYPES.includes(defaultQueueType)) {
    return failed(`unsupported queue type '${defaultQueueType}'`);
  }
  return topology.vhosts.get(name)?.defaultQueueType === defaultQueueType ? 'unchanged' : null;
}
