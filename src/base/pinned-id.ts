/**
 * Topic ids for state that lives on one shard of one node, outside any Raft group. Such an id is
 * `~<node id>~<random>`, and its partition 0 hashes to that shard. Calls to it therefore take the
 * same route as calls to a partition leader, whatever the shard counts of the nodes.
 */
import type { PartitionKey } from './partition-key.js';
import type { NodeId, TopicId } from './units.js';
import { randomUuid } from './uuid.js';

const PINNED_ID = /^~\d{1,10}~[\w-]{22}$/;

/** A new id that cannot be guessed. */
export function pinnedId(nodeId: NodeId, isOnShard: (key: PartitionKey) => boolean): TopicId {
  for (;;) {
    const topicId = `~${nodeId}~${randomUuid()}`;
    if (isOnShard({ topicId, partition: 0 })) return topicId;
  }
}

export function isPinned(topicId: TopicId): boolean {
  return topicId[0] === '~' && PINNED_ID.test(topicId);
}

export function pinnedNode(topicId: TopicId): NodeId {
  return Number.parseInt(topicId.slice(1), 10);
}
