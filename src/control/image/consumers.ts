/** Reads the registry of the consumers that are attached to each subscription. Pure. */
import type { NodeId } from '../../base/units.js';
import type { SubscriptionId } from '../../delivery/subscription.js';
import type { AttachedConsumers, SubscriptionImage } from './subscription-image.js';

export function attachedConsumers(
  image: SubscriptionImage,
  id: SubscriptionId,
): readonly AttachedConsumers[] {
  return image.subscriptions.get(String(id))?.consumers ?? [];
}

/** In the whole cluster, or on one node. */
export function consumerCount(
  image: SubscriptionImage,
  id: SubscriptionId,
  nodeId?: NodeId,
): number {
  return attachedConsumers(image, id)
    .filter((entry) => entry.nodeId === (nodeId ?? entry.nodeId))
    .reduce((sum, { count }) => sum + count, 0);
}
