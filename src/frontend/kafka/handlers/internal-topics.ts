/**
 * Who creates internal topics: the brokers, when the first client needs one. Groups belong to the
 * partition of `__consumer_offsets` that their name hashes to, so its partitions and replicas are
 * for ever those that it began with. Kafka lets any client choose them.
 */
import { isInternalTopic } from '../../../base/group.js';
import type { ClusterImage } from '../../../control/image/image.js';
import type { Refusal } from '../../../control/operations.js';

/** Why a client may not create a topic of this name; null when the controller is to decide. */
export function refuseInternalTopic(image: ClusterImage, name: string): Refusal | null {
  if (!isInternalTopic(name) || image.topics.has(name)) return null;
  const message = `Topic '${name}' is internal: the brokers create it when it is needed.`;
  return { error: 'INVALID_REQUEST', message };
}
