/**
 * Serves classic members of a consumer group during a migration (KIP-848). Each rebalances alone,
 * as a follower whose generation is its member epoch: JoinGroup reports what it owns, SyncGroup
 * returns its assignment, and Heartbeat tells it when to join again.
 */
import {
  decodeOrNull,
  decodeOwnedPartitions,
  decodeSubscription,
  encodeAssignment,
} from '../../protocol/kafka/consumer-protocol.js';
import { CONSUMER_PROTOCOL_TYPE } from '../classic/consumer-subscription.js';
import type * as api from '../group-types.js';
import { joinFailure, syncFailure } from '../group-types.js';
import { MEMBER_PROTOCOLS_MAX, TEXT_BYTES_MAX } from '../limits.js';
import type { ConsumerTopics } from './consumer-environment.js';
import type { ConsumerMetadata } from './consumer-records.js';
import type { Member, Membership } from './membership.js';
import { fromClassic, isNotIn, type PartitionSet, some, toClassic } from './partition-set.js';

type Join = api.JoinRequest & api.ClientContext;

type ClassicConfig = api.ClientContext &
  Pick<Join, 'groupInstanceId' | 'sessionTimeoutMs' | 'rebalanceTimeoutMs' | 'protocols'>;

/** Returns null if the member's subscription is malformed. */
export function parseClassicMember(
  config: ClassicConfig,
  image: ConsumerTopics,
): { metadata: ConsumerMetadata; owned: PartitionSet } | null {
  const bytes = config.protocols[0]?.metadata;
  if (bytes === undefined || config.protocols.length > MEMBER_PROTOCOLS_MAX) return null;
  const topics = decodeOrNull(() => decodeSubscription(bytes));
  const owned = decodeOrNull(() => decodeOwnedPartitions(bytes));
  if (topics === null || owned === null) return null;
  if (topics.some((name) => Buffer.byteLength(name) > TEXT_BYTES_MAX)) return null;
  const protocols = config.protocols.map(({ name, metadata }) => ({
    name,
    metadata: Buffer.from(metadata),
  }));
  return {
    owned: fromClassic(owned, image),
    metadata: {
      instanceId: config.groupInstanceId,
      rackId: null,
      clientId: config.clientId,
      clientHost: config.clientHost,
      topicNames: [...new Set(topics)].sort(),
      topicRegex: '',
      rebalanceTimeoutMs: config.rebalanceTimeoutMs,
      serverAssignor: null,
      classic: { sessionTimeoutMs: config.sessionTimeoutMs, protocols },
    },
  };
}

/** The first candidate that all classic members support. A downgrade needs one. */
export function commonProtocol(
  members: readonly Member[],
  candidates: readonly api.JoinProtocol[],
): string | undefined {
  const supports = ({ metadata }: Member, name: string): boolean =>
    metadata.classic?.protocols.some((protocol) => protocol.name === name) ?? true;
  return candidates.find(({ name }) => members.every((member) => supports(member, name)))?.name;
}

export function classicAssignment(member: Member, image: ConsumerTopics): Buffer {
  return encodeAssignment(toClassic(member.current.assigned, image));
}

export function classicJoin(
  group: Membership,
  request: Join,
  image: ConsumerTopics,
): api.JoinResponse {
  const { groupInstanceId, protocolType, protocols } = request;
  const old = findPredecessor(group, request);
  if (typeof old === 'string') return joinFailure(old, request.memberId);
  const parsed =
    protocolType === CONSUMER_PROTOCOL_TYPE ? parseClassicMember(request, image) : null;
  const others = [...group.members.values()].filter((other) => other !== old);
  if (parsed === null || commonProtocol(others, protocols) === undefined) {
    return joinFailure('INCONSISTENT_GROUP_PROTOCOL', request.memberId);
  }
  if (group.exceededLimit(parsed.metadata, old) !== null)
    return joinFailure('GROUP_MAX_SIZE_REACHED', '');
  const memberId = request.memberId || group.env.newId();
  if (request.memberId === '' && groupInstanceId === null && request.requireKnownMemberId) {
    return joinFailure('MEMBER_ID_REQUIRED', memberId);
  }
  const member = group.upsert(memberId, parsed.metadata, old);
  group.updateTarget(image);
  group.reconcile(member, parsed.owned);
  group.renewSession(member);
  stopRebalanceTimer(group, member);
  group.startRebalanceTimer(member);
  return {
    error: null,
    generationId: member.current.memberEpoch,
    protocolType,
    protocolName: protocolOf(member),
    leader: '',
    skipAssignment: false,
    memberId,
    members: [],
  };
}

export function classicSync(
  group: Membership,
  request: api.SyncRequest,
  image: ConsumerTopics,
): api.SyncResponse {
  const member = findSender(group, request);
  if (typeof member === 'string') return syncFailure(member);
  const protocolType = CONSUMER_PROTOCOL_TYPE;
  const protocolName = request.protocolName ?? protocolOf(member);
  const isSupported = member.metadata.classic?.protocols.some(({ name }) => name === protocolName);
  if (!isSupported || (request.protocolType ?? protocolType) !== protocolType) {
    return syncFailure('INCONSISTENT_GROUP_PROTOCOL');
  }
  group.renewSession(member);
  stopRebalanceTimer(group, member);
  return { error: null, protocolType, protocolName, assignment: classicAssignment(member, image) };
}

export function classicHeartbeat(
  group: Membership,
  request: api.HeartbeatRequest,
  image: ConsumerTopics,
): api.GroupError | null {
  const member = findSender(group, request);
  if (typeof member === 'string') return member;
  group.renewSession(member);
  group.updateTarget(image);
  if (!needsRejoin(group, member)) return null;
  group.startRebalanceTimer(member);
  return 'REBALANCE_IN_PROGRESS';
}

/** Also removes members of the consumer protocol, for an administrator. */
export function classicLeave(group: Membership, request: api.LeaveRequest): api.LeaveResponse {
  const members = request.members.map(({ memberId, groupInstanceId }) => {
    const holderId = memberId || (group.staticMember(groupInstanceId)?.memberId ?? '');
    const member = group.identify(holderId, groupInstanceId);
    if (typeof member === 'string') return { memberId, groupInstanceId, error: member };
    group.remove(member);
    return { memberId, groupInstanceId, error: null };
  });
  return { error: null, members };
}

function findPredecessor(
  group: Membership,
  { memberId, groupInstanceId }: Join,
): Member | api.GroupError | undefined {
  if (memberId === '') return group.staticMember(groupInstanceId);
  if (groupInstanceId !== null) return group.identify(memberId, groupInstanceId);
  const member = group.members.get(memberId);
  if (member !== undefined)
    return member.metadata.instanceId === null ? member : 'FENCED_INSTANCE_ID';
  // Ids sent with MEMBER_ID_REQUIRED are not tracked, so an unknown id is a new member.
  return Buffer.byteLength(memberId) > TEXT_BYTES_MAX ? 'UNKNOWN_MEMBER_ID' : undefined;
}

function findSender(group: Membership, request: api.HeartbeatRequest): Member | api.GroupError {
  const member = group.identify(request.memberId, request.groupInstanceId);
  if (typeof member === 'string') return member;
  if (member.metadata.classic === null) return 'UNKNOWN_MEMBER_ID';
  return request.generationId === member.current.memberEpoch ? member : 'ILLEGAL_GENERATION';
}

function needsRejoin(group: Membership, { current, target }: Member): boolean {
  if (current.memberEpoch < group.assignmentEpoch || current.state === 'unrevoked') return true;
  if (current.state === 'stable') return false;
  // A rebalance may pause the member, so it waits until all of its new partitions are free.
  const isMissing = isNotIn(current.assigned);
  return !some(target, (...partition) => isMissing(...partition) && !group.isFree(...partition));
}

/** A member cannot postpone a revocation by joining again and again. */
function stopRebalanceTimer(group: Membership, member: Member): void {
  if (member.current.state !== 'unrevoked') group.env.deadlines.cancel(member.rebalance);
}

function protocolOf({ metadata }: Member): string | null {
  return metadata.classic?.protocols[0]?.name ?? null;
}
