/** The ShareGroupHeartbeat request, and its checks that do not depend on the group. */
import {
  type ConsumerHeartbeatRequest,
  JOIN_EPOCH,
  LEAVE_EPOCH,
} from '../consumer/consumer-types.js';
import { fieldProblem } from '../consumer/heartbeat.js';
import type { ClientContext } from '../group-types.js';

export type ShareHeartbeatRequest = ClientContext &
  Pick<
    ConsumerHeartbeatRequest,
    'groupId' | 'memberId' | 'memberEpoch' | 'rackId' | 'subscribedTopicNames'
  >;

export function shareHeartbeatProblem(request: ShareHeartbeatRequest): string | null {
  const { memberId, memberEpoch, subscribedTopicNames } = request;
  if (memberId.trim() === '') return 'MemberId is empty.';
  if (memberEpoch < LEAVE_EPOCH) return `MemberEpoch ${memberEpoch} is invalid.`;
  if (memberEpoch === JOIN_EPOCH && !subscribedTopicNames?.length)
    return 'A join requires SubscribedTopicNames.';
  return fieldProblem({ ...request, instanceId: null, rebalanceTimeoutMs: -1 });
}
