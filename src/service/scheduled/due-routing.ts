/** Routes a scheduled message or an atomic send to the target that it names, and restores it. */
import { isPinned } from '../../base/pinned-id.js';
import type { ClusterImage } from '../../control/image/image.js';
import type { DueCause } from '../../delivery/moves/mover-port.js';
import type { Destination, Routing } from '../../delivery/moves/routing.js';
import { type HeldTarget, originalHeaders, originalKey, targetOf } from './held-record.js';

export function dueRouting(image: () => ClusterImage): Routing<DueCause> {
  return {
    route: ({ record }) => destinationsOf(image(), targetOf(record)),
    rewrite: ({ record }) => originalHeaders(record),
    keyOf: ({ record }) => originalKey(record),
  };
}

function destinationsOf(
  { topicsById, subscriptionsByTopic, appliedOffset }: ClusterImage,
  { topicId, partition, createdAt }: HeldTarget,
): Destination[] | string {
  if (isPinned(topicId) && subscriptionsByTopic.has(topicId)) {
    return [{ topic: topicId, partition, pinnedId: topicId, createdAt }];
  }
  const topic = topicsById.get(topicId);
  if (topic?.partitions[partition] !== undefined) return [{ topic: topic.name, partition }];
  const isDeleted = topic === undefined && createdAt < appliedOffset;
  return isDeleted ? [] : "this node's metadata does not have the target partition yet";
}
