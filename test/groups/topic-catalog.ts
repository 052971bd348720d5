/** Cluster metadata for coordinator tests, in which a topic is deleted and re-created in turn. */
import type { TopicCatalog, TopicIdentity } from '#src/groups/offsets/topic-identity.js';

/** The topic that the metadata record at this offset created. */
export function topicCreatedAt(createdAt: number): TopicIdentity {
  const id = Buffer.alloc(16, 1);
  id.writeUint32BE(createdAt);
  return { topicId: id.toString('base64url'), createdAt };
}

/**
 * The catalog after record `version`. Even records create the topic `name` and odd ones delete it.
 * Every other topic exists from record 0 on.
 */
export function catalogAt(version: number, name = 't'): TopicCatalog {
  const topic = version % 2 === 0 ? topicCreatedAt(version) : undefined;
  const other = topicCreatedAt(0);
  return { appliedOffset: version + 1, topics: { get: (key) => (key === name ? topic : other) } };
}
