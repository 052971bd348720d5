/** ConsumerGroupHeartbeat (KIP-848): joining, leaving, fencing and one step of reconciliation. */
import type { StoreDone } from '../group-environment.js';
import type { ClientContext, GroupError } from '../group-types.js';
import { TEXT_BYTES_MAX } from '../limits.js';
import type { ConsumerSettings, ConsumerTopics } from './consumer-environment.js';
import type { ConsumerMetadata } from './consumer-records.js';
import {
  type ConsumerHeartbeatRequest,
  type ConsumerHeartbeatResponse as Response,
  heartbeatFailure,
  JOIN_EPOCH,
  LEAVE_EPOCH,
  STATIC_LEAVE_EPOCH,
} from './consumer-types.js';
import type { Member, Membership } from './membership.js';
import { fromList, isNotIn, isSameSet, type PartitionSet, some, toList } from './partition-set.js';
import { stableAssignment } from './reconciliation.js';
import { compileTopicRegex } from './topic-regex.js';

type Request = ConsumerHeartbeatRequest & ClientContext;

/** The checks that do not depend on the group. */
export function heartbeatRefusal(
  request: Request,
  { assignors }: ConsumerSettings,
): Response | null {
  const problem = fieldProblem(request) ?? joinProblem(request);
  if (problem !== null) return heartbeatFailure('INVALID_REQUEST', problem);
  if (request.serverAssignor !== null && !assignors.includes(request.serverAssignor)) {
    return heartbeatFailure(
      'UNSUPPORTED_ASSIGNOR',
      `The assignor must be one of: ${assignors.join(', ')}.`,
    );
  }
  const pattern = request.subscribedTopicRegex
    ? compileTopicRegex(request.subscribedTopicRegex)
    : null;
  if (typeof pattern !== 'string') return null;
  return heartbeatFailure('INVALID_REGULAR_EXPRESSION', `SubscribedTopicRegex ${pattern}.`);
}

export function fieldProblem(
  request: Omit<Request, 'subscribedTopicRegex' | 'serverAssignor' | 'topicPartitions'>,
): string | null {
  const { groupId, memberId, memberEpoch, instanceId, rackId, clientId, principal } = request;
  if (groupId.trim() === '') return 'GroupId is empty.';
  if (instanceId?.trim() === '') return 'InstanceId is empty.';
  if (rackId?.trim() === '') return 'RackId is empty.';
  if (memberId === '' && memberEpoch !== JOIN_EPOCH) return 'MemberId is empty.';
  if (memberEpoch < STATIC_LEAVE_EPOCH) return `MemberEpoch ${memberEpoch} is invalid.`;
  if (memberEpoch === STATIC_LEAVE_EPOCH && instanceId === null)
    return 'MemberEpoch -2 requires an InstanceId.';
  if (request.rebalanceTimeoutMs < -1) return 'RebalanceTimeoutMs is negative.';
  const texts = [
    memberId,
    instanceId,
    rackId,
    clientId,
    principal,
    ...(request.subscribedTopicNames ?? []),
  ];
  const isTooLong = texts.some((text) => Buffer.byteLength(text ?? '') > TEXT_BYTES_MAX);
  return isTooLong ? `An id or topic name exceeds ${TEXT_BYTES_MAX} bytes.` : null;
}

function joinProblem(request: Request): string | null {
  if (request.memberEpoch !== JOIN_EPOCH) return null;
  if (request.rebalanceTimeoutMs === -1) return 'A join requires RebalanceTimeoutMs.';
  if (request.topicPartitions?.length !== 0) return 'A join requires empty TopicPartitions.';
  return hasSubscription(request)
    ? null
    : 'A join requires SubscribedTopicNames or SubscribedTopicRegex.';
}

/** The request has passed {@link heartbeatRefusal}. */
export function consumerHeartbeat(
  group: Membership,
  request: Request,
  image: ConsumerTopics,
  done: (response: Response) => void,
): void {
  const response =
    request.memberEpoch < JOIN_EPOCH ? leave(group, request) : advance(group, request, image);
  const respond: StoreDone = (error) => done(error === null ? response : heartbeatFailure(error));
  if (response.assignment === null) group.flush(respond);
  else group.flushAndConfirm(respond);
}

function leave(group: Membership, { memberId, instanceId, memberEpoch }: Request): Response {
  const member = group.identify(memberId, instanceId);
  if (typeof member === 'string') return senderFailure(member);
  if (memberEpoch === LEAVE_EPOCH) group.remove(member);
  else group.setCurrent(member, stableAssignment(STATIC_LEAVE_EPOCH, member.current.assigned));
  return {
    error: null,
    errorMessage: null,
    memberId,
    memberEpoch,
    heartbeatIntervalMs: 0,
    assignment: null,
  };
}

function advance(group: Membership, request: Request, image: ConsumerTopics): Response {
  const owned = request.topicPartitions === null ? null : fromList(request.topicPartitions);
  const old =
    request.memberEpoch === JOIN_EPOCH
      ? findPredecessor(group, request)
      : findSender(group, request, owned);
  if (typeof old === 'string') return senderFailure(old);
  let member = old;
  if (member === undefined || hasMetadata(request) || hasNewPrincipal(request, member)) {
    const metadata = metadataOf(request, old);
    const limit = group.exceededLimit(metadata, old);
    if (limit !== null)
      return heartbeatFailure('GROUP_MAX_SIZE_REACHED', `The group is limited to ${limit}.`);
    member = group.upsert(request.memberId || group.env.newId(), metadata, old);
  }
  const before = member.current.assigned;
  group.updateTarget(image);
  group.reconcile(member, owned);
  group.renewSession(member);
  const { memberEpoch, assigned } = member.current;
  // A client sends every field after an error, when it may have missed a response.
  const isFull = request.rebalanceTimeoutMs !== -1 && hasSubscription(request) && owned !== null;
  const isKnown = !isFull && isSameSet(before, assigned) && isSameSet(owned ?? assigned, assigned);
  return {
    error: null,
    errorMessage: null,
    memberId: member.memberId,
    memberEpoch,
    heartbeatIntervalMs: group.settings.heartbeatIntervalMs,
    assignment: isKnown ? null : toList(assigned),
  };
}

/** The member whose place a join takes: the sender itself, or its previous static instance. */
function findPredecessor(
  group: Membership,
  { memberId, instanceId }: Request,
): Member | GroupError | undefined {
  const same = group.members.get(memberId);
  if (same !== undefined)
    return same.metadata.instanceId === instanceId ? same : 'FENCED_INSTANCE_ID';
  const holder = group.staticMember(instanceId);
  // A classic static member stops without leaving.
  if (holder === undefined || holder.metadata.classic !== null) return holder;
  return holder.current.memberEpoch === STATIC_LEAVE_EPOCH ? holder : 'UNRELEASED_INSTANCE_ID';
}

function findSender(
  group: Membership,
  request: Request,
  owned: PartitionSet | null,
): Member | GroupError {
  const member = group.identify(request.memberId, request.instanceId);
  if (typeof member === 'string') return member;
  if (member.metadata.classic !== null) return 'UNKNOWN_MEMBER_ID';
  const { memberEpoch, previousMemberEpoch, assigned } = member.current;
  if (request.memberEpoch === memberEpoch) return member;
  const hasMissedResponse =
    request.memberEpoch === previousMemberEpoch &&
    owned !== null &&
    !some(owned, isNotIn(assigned));
  return hasMissedResponse ? member : 'FENCED_MEMBER_EPOCH';
}

const SENDER_MESSAGES: Partial<Record<GroupError, string>> = {
  UNKNOWN_MEMBER_ID: 'The member is not in the group. Its session may have expired.',
  FENCED_INSTANCE_ID: 'The instance id does not belong to this member.',
  UNRELEASED_INSTANCE_ID: 'Another member with this instance id has not left the group.',
  FENCED_MEMBER_EPOCH: 'The member epoch is not current. Release all partitions and join again.',
};

export function senderFailure(error: GroupError): Response {
  return heartbeatFailure(error, SENDER_MESSAGES[error]);
}

function hasSubscription(request: Request): boolean {
  return request.subscribedTopicNames !== null || request.subscribedTopicRegex !== null;
}

function hasMetadata(request: Request): boolean {
  const { rebalanceTimeoutMs, rackId, serverAssignor } = request;
  return (
    hasSubscription(request) ||
    rebalanceTimeoutMs !== -1 ||
    rackId !== null ||
    serverAssignor !== null
  );
}

function hasNewPrincipal({ principal }: Request, { metadata }: Member): boolean {
  return metadata.topicRegex !== '' && metadata.principal !== principal;
}

function metadataOf(request: Request, member: Member | undefined): ConsumerMetadata {
  // A join states everything, so it inherits nothing.
  const old = request.memberEpoch === JOIN_EPOCH ? undefined : member?.metadata;
  const { rebalanceTimeoutMs } = request.rebalanceTimeoutMs === -1 ? (old ?? request) : request;
  const topicRegex = request.subscribedTopicRegex ?? old?.topicRegex ?? '';
  const { principal } = request;
  return {
    instanceId: (old ?? request).instanceId,
    rackId: request.rackId ?? old?.rackId ?? null,
    clientId: request.clientId,
    clientHost: request.clientHost,
    topicNames: [...new Set(request.subscribedTopicNames ?? old?.topicNames)].sort(),
    topicRegex,
    ...(topicRegex !== '' && principal !== undefined && { principal }),
    rebalanceTimeoutMs,
    serverAssignor: request.serverAssignor ?? old?.serverAssignor ?? null,
    classic: null,
  };
}
