/**
 * Leader hints in error responses (KIP-951), which save the client a Metadata request. A doubtful
 * hint is omitted: a node that has just denied being the leader does not name itself, and hints
 * always agree with Metadata. Clients use a hint only if its epoch is newer than theirs.
 */
import { LEADER_NONE, type LeaderEpoch, type NodeId, type TopicId } from '../../../base/units.js';
import { leaderSeenByClients } from '../../../control/image/leader-table.js';
import type { PartitionError } from '../../../partition/access.js';
import type { ShardService } from '../../../service/service.js';
import { endpointOf } from '../../../control/image/endpoints.js';

type View = Pick<ShardService, 'nodeId' | 'image' | 'leaders' | 'session'>;

type CurrentLeader = { readonly leaderId: NodeId; readonly leaderEpoch: LeaderEpoch };

type NodeEndpoint = {
  readonly nodeId: NodeId;
  readonly host: string;
  readonly port: number;
  readonly rack: string | null;
};

/** The default of the tagged field, so it is not encoded. */
const NO_HINT: CurrentLeader = { leaderId: LEADER_NONE, leaderEpoch: -1 };

/** Whether a retry with another leader or a newer epoch can succeed. */
export function isLedElsewhere(error: PartitionError | null): boolean {
  return error === 'NOT_LEADER' || error === 'LEADER_LOST' || error === 'FENCED_LEADER_EPOCH';
}

/** The leader hint for a failed partition. */
export function currentLeader(
  context: View,
  error: PartitionError | null,
  topicId: TopicId | undefined,
  partition: number,
): CurrentLeader {
  if (topicId === undefined || !isLedElsewhere(error)) return NO_HINT;
  const leaders = context.leaders();
  const leaderId = leaderSeenByClients(context.image(), leaders, topicId, partition);
  const entry = leaders.get(topicId, partition);
  if (entry === undefined || leaderId === LEADER_NONE) return NO_HINT;
  if (!endpointOf(context.image().brokers.get(leaderId), context.session.listener.name))
    return NO_HINT;
  // A client with a stale epoch may still be connected to the leader.
  const isRefused = error !== 'FENCED_LEADER_EPOCH';
  if (isRefused && leaderId === context.nodeId) return NO_HINT;
  return { leaderId, leaderEpoch: entry.leaderEpoch };
}

/** The distinct endpoints of `leaders`. */
export function nodeEndpoints(context: View, leaders: readonly NodeId[]): NodeEndpoint[] {
  const { brokers } = context.image();
  return [...new Set(leaders)].flatMap((nodeId) => {
    const broker = brokers.get(nodeId);
    const endpoint = broker && endpointOf(broker, context.session.listener.name);
    return endpoint === undefined ? [] : { nodeId, ...endpoint, rack: broker?.rack ?? null };
  });
}
