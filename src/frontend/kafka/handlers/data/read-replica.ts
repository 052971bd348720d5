/** Fetching from followers (KIP-392): which clients may do so, and when they are sent back. */
import type { PartitionKey } from '../../../../base/partition-key.js';
import { LEADER_NONE } from '../../../../base/units.js';
import { leaderSeenByClients } from '../../../../control/image/leader-table.js';
import { FEATURE_LEVEL_FOLLOWER_FETCH } from '../../../../control/image/records.js';
import { type ClientRack, type FetchOutcome, fetchRedirect } from '../../../../partition/access.js';
import type { ShardService } from '../../../../service/service.js';
import { endpointOf } from '../../../../control/image/endpoints.js';

type View = Pick<ShardService, 'nodeId' | 'image' | 'leaders' | 'settings' | 'session'>;

/** Undefined if the client may read only from leaders. */
export function clientRack(context: View, rackId: string): ClientRack | undefined {
  if (rackId === '' || !context.settings.isRackAware) return undefined;
  const { featureLevel, brokers } = context.image();
  if (featureLevel < FEATURE_LEVEL_FOLLOWER_FETCH) return undefined;
  const inRack = [...brokers.values()].filter(
    (broker) => broker.rack === rackId && endpointOf(broker, context.session.listener.name),
  );
  if (inRack.length === 0) return undefined;
  return {
    isLocal: inRack.some(({ nodeId }) => nodeId === context.nodeId),
    nodeIds: inRack.filter(({ isFenced }) => !isFenced).map(({ nodeId }) => nodeId),
  };
}

/**
 * Turns a follower's refusal into a redirect to the leader, if one is known. An error is not
 * enough: kafkajs would retry the same follower until its preference expires, minutes later.
 */
export function maybeRedirectToLeader(
  context: View,
  { topicId, partition }: PartitionKey,
  outcome: FetchOutcome,
): FetchOutcome {
  const { error, highWatermark } = outcome;
  // A new leader gives the same error, but has no high watermark yet.
  const isBeyondFollower = error === 'OFFSET_NOT_AVAILABLE' && highWatermark >= 0;
  if (error !== 'NOT_LEADER' && !isBeyondFollower) return outcome;
  const leaderId = leaderSeenByClients(context.image(), context.leaders(), topicId, partition);
  const isElsewhere = leaderId !== LEADER_NONE && leaderId !== context.nodeId;
  return isElsewhere ? fetchRedirect(leaderId, -1, -1) : outcome;
}
