/**
 * Where a refused client should ask instead (KIP-951): the partition's leader and its address, so
 * that it moves at once, without a round of metadata. Says nothing rather than something doubtful:
 * a node that has just refused does not name itself, and nobody is named whom Metadata would not
 * name. A client believes only an epoch that is newer than the one it knows.
 */
import { LEADER_NONE, type LeaderEpoch, type NodeId, type TopicId } from '../../../base/units.js';
import { leaderSeenByClients } from '../../../control/image/leader-table.js';
import type { PartitionError } from '../../../partition/access.js';
import type { ShardService } from '../../../service/service.js';

/** What this has to see of the broker. */
type View = Pick<ShardService, 'nodeId' | 'image' | 'leaders'>;

type CurrentLeader = { readonly leaderId: NodeId; readonly leaderEpoch: LeaderEpoch };

type NodeEndpoint = {
  readonly nodeId: NodeId;
  readonly host: string;
  readonly port: number;
  readonly rack: string | null;
};

/** Clients read it as "unknown", and it takes no bytes. */
const NOBODY: CurrentLeader = { leaderId: LEADER_NONE, leaderEpoch: -1 };

/** Whether another node, or a newer epoch, would mend the error. */
export function isLedElsewhere(error: PartitionError | null): boolean {
  return error === 'NOT_LEADER' || error === 'LEADER_LOST' || error === 'FENCED_LEADER_EPOCH';
}

/** The leader to go to after an error that another node, or a newer epoch, would mend. */
export function currentLeader(
  context: View,
  error: PartitionError | null,
  topicId: TopicId | undefined,
  partition: number,
): CurrentLeader {
  if (topicId === undefined || !isLedElsewhere(error)) return NOBODY;
  const leaders = context.leaders();
  const leaderId = leaderSeenByClients(context.image(), leaders, topicId, partition);
  const entry = leaders.get(topicId, partition);
  if (entry === undefined || leaderId === LEADER_NONE) return NOBODY;
  // Who knows an old epoch only may well be at the right node.
  const isRefused = error !== 'FENCED_LEADER_EPOCH';
  if (isRefused && leaderId === context.nodeId) return NOBODY;
  return { leaderId, leaderEpoch: entry.leaderEpoch };
}

/** Addresses of leaders, each once. */
export function nodeEndpoints(context: View, leaders: readonly NodeId[]): NodeEndpoint[] {
  const { brokers } = context.image();
  return [...new Set(leaders)].flatMap((nodeId) => {
    const broker = brokers.get(nodeId);
    return broker === undefined ? [] : { nodeId, ...broker.kafka, rack: broker.rack };
  });
}
