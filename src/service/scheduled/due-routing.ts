/** Routes a scheduled message from its holding topic to its target, and restores it. */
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
  { topicsById, appliedOffset }: ClusterImage,
  { topicId, partition, createdAt }: HeldTarget,
): Destination[] | string {
  const topic = topicsById.get(topicId);
  if (topic?.partitions[partition] !== undefined) return [{ topic: topic.name, partition }];
  const isDeleted = topic === undefined && createdAt < appliedOffset;
  return isDeleted ? [] : "this node's metadata does not have the target partition yet";
}
