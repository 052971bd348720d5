/** What the metadata says about trimming a topic's partitions and limiting their growth. */
import type { Subscription } from '../subscription.js';

export type TopicBounds = {
  /** Only a queue is trimmed. */
  readonly isQueue: boolean;
  /** queue.retention.ms */
  readonly retentionMs: number;
  /** queue.max.bytes, or infinity. */
  readonly bytesMax: number;
  readonly subscriptions: readonly Subscription[];
  /** The subscriptions that refuse publishes at a length limit. */
  readonly rejecting: readonly Subscription[];
};

export function isRejecting({ policy }: Subscription): boolean {
  return policy.overflow === 'reject' && (policy.lengthMax ?? policy.lengthBytesMax) !== null;
}

export function isLimited({ bytesMax, rejecting }: TopicBounds): boolean {
  return rejecting.length > 0 || bytesMax !== Infinity;
}
