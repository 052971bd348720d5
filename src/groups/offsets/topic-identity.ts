/**
 * Distinguishes a topic from earlier and later topics of the same name. The metadata log and
 * __consumer_offsets replicate independently, so an unknown topic id may be deleted or merely newer
 * than this node's metadata. The offset of the topic's creation record decides which. Pure.
 */
import type { Offset, TopicId } from '../../base/units.js';

export type TopicIdentity = {
  readonly topicId: TopicId;
  /** Offset in the metadata log of the record that created the topic. */
  readonly createdAt: Offset;
};

/** The part of the cluster image that identifies topics. */
export type TopicCatalog = {
  readonly appliedOffset: Offset;
  readonly topics: { get(name: string): TopicIdentity | undefined };
};

/** Copies the identity, so that a whole topic image is neither retained nor sent to a peer. */
export function identityOf({ topicId, createdAt }: TopicIdentity): TopicIdentity {
  return { topicId, createdAt };
}

/** True only if the catalog proves the deletion. */
export function isTopicDeleted(catalog: TopicCatalog, name: string, topic: TopicIdentity): boolean {
  if (topic.createdAt >= catalog.appliedOffset) return false;
  return catalog.topics.get(name)?.topicId !== topic.topicId;
}
