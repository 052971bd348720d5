/** Builds the metadata records and JoinGroup responses of a generation. Pure. */
import { subscribedTopics } from './consumer-subscription.js';
import type { GroupMetadata, MemberMetadata } from '../group-records.js';
import { EMPTY_BYTES, type JoinedMember, type JoinResponse } from '../group-types.js';
import type { GroupMember, Members } from './members.js';

type Generation = {
  readonly generation: number;
  readonly members: Members;
  readonly protocolType: string | null;
  readonly protocolName: string | null;
  readonly leaderId: string | null;
  readonly stateTimestamp: number;
};

/** The group's record with these assignments. */
export function metadataOf(
  group: Generation,
  assignments: ReadonlyMap<string, Buffer>,
  currentStateTimestamp: number,
): GroupMetadata {
  const { members, protocolType, protocolName, generation, leaderId } = group;
  return {
    protocolType: protocolType ?? '',
    generation,
    protocol: protocolName,
    leader: leaderId,
    currentStateTimestamp,
    members: Array.from(members.all(), (member) =>
      memberMetadata(group, member, assignments.get(member.memberId) ?? EMPTY_BYTES),
    ),
  };
}

/**
 * The record for a rebalance caused by departures. The last departed member is kept with the
 * otherwise invalid session timeout 0, which makes the next coordinator restart the rebalance.
 */
export function metadataWithout(group: Generation, gone: GroupMember): GroupMetadata {
  const last = memberMetadata(group, gone, EMPTY_BYTES);
  const members = [{ ...last, sessionTimeoutMs: 0, subscription: EMPTY_BYTES }];
  for (const member of group.members.all()) {
    // A new member may not know its id yet, and will join again.
    if (!member.isNew) members.push(memberMetadata(group, member, member.assignment));
  }
  return { ...metadataOf(group, new Map(), group.stateTimestamp), members };
}

function memberMetadata(
  { protocolName }: Generation,
  { memberId, groupInstanceId, clientId, clientHost, config: terms }: GroupMember,
  assignment: Buffer,
): MemberMetadata {
  const { rebalanceTimeoutMs, sessionTimeoutMs, protocols } = terms;
  const subscription = protocols.get(protocolName ?? '') ?? EMPTY_BYTES;
  const identity = { memberId, groupInstanceId, clientId, clientHost };
  return { ...identity, rebalanceTimeoutMs, sessionTimeoutMs, subscription, assignment };
}

/** A successful JoinGroup response. Only the leader receives the member list. */
export function joinResponseOf(group: Generation, { memberId }: GroupMember): JoinResponse {
  const { generation, protocolType, protocolName, leaderId } = group;
  return {
    error: null,
    generationId: generation,
    protocolType,
    protocolName,
    leader: leaderId ?? '',
    skipAssignment: false,
    memberId,
    members: leaderId === memberId ? joinedMembers(group) : [],
  };
}

/** The union of the members' subscriptions; null if one cannot be parsed. */
export function topicsOf(group: Generation): ReadonlySet<string> | null {
  const topics = new Set<string>();
  for (const { metadata } of joinedMembers(group)) {
    const subscribed = subscribedTopics(metadata);
    if (subscribed === null) return null;
    for (const topic of subscribed) topics.add(topic);
  }
  return topics;
}

function joinedMembers({ members, protocolName }: Generation): JoinedMember[] {
  return Array.from(members.all(), ({ memberId, groupInstanceId, config: terms }) => ({
    memberId,
    groupInstanceId,
    metadata: terms.protocols.get(protocolName ?? '') ?? EMPTY_BYTES,
  }));
}
