/**
 * A generation as others see it: in the log, and in the answers to its members. Pure functions of
 * the group's rounds.
 */
import { subscribedTopics } from './consumer-subscription.js';
import type { GroupMetadata, MemberMetadata } from '../group-records.js';
import { EMPTY_BYTES, type JoinedMember, type JoinResponse } from '../group-types.js';
import type { GroupMember } from './members.js';
import type { Rebalance } from './rebalance.js';

/** The group's record with these assignments. */
export function metadataOf(
  round: Rebalance,
  assignments: ReadonlyMap<string, Buffer>,
  currentStateTimestamp: number,
): GroupMetadata {
  const { members, protocolType, protocolName, generation, leaderId } = round;
  return {
    protocolType: protocolType ?? '',
    generation,
    protocol: protocolName,
    leader: leaderId,
    currentStateTimestamp,
    members: Array.from(members.all(), (member) =>
      memberMetadata(round, member, assignments.get(member.memberId) ?? EMPTY_BYTES),
    ),
  };
}

/**
 * The record while a round gathers because members went. The last of them stays in it with a
 * session of 0 ms, which no member has: whoever takes the group up begins the round again.
 */
export function metadataWithout(round: Rebalance, gone: GroupMember): GroupMetadata {
  const last = memberMetadata(round, gone, EMPTY_BYTES);
  const members = [{ ...last, sessionTimeoutMs: 0, subscription: EMPTY_BYTES }];
  for (const member of round.members.all()) {
    // Who is new may not know its id yet, and joins anew.
    if (!member.isNew) members.push(memberMetadata(round, member, member.assignment));
  }
  return { ...metadataOf(round, new Map(), round.stateTimestamp), members };
}

function memberMetadata(
  { protocolName }: Rebalance,
  { memberId, groupInstanceId, clientId, clientHost, terms }: GroupMember,
  assignment: Buffer,
): MemberMetadata {
  const { rebalanceTimeoutMs, sessionTimeoutMs, protocols } = terms;
  const subscription = protocols.get(protocolName ?? '') ?? EMPTY_BYTES;
  const identity = { memberId, groupInstanceId, clientId, clientHost };
  return { ...identity, rebalanceTimeoutMs, sessionTimeoutMs, subscription, assignment };
}

/** A successful answer to a join of the current generation; its leader hears of everybody. */
export function joinResponseOf(round: Rebalance, { memberId }: GroupMember): JoinResponse {
  const { generation, protocolType, protocolName, leaderId } = round;
  return {
    error: null,
    generationId: generation,
    protocolType,
    protocolName,
    leader: leaderId ?? '',
    skipAssignment: false,
    memberId,
    members: leaderId === memberId ? joinedMembers(round) : [],
  };
}

/** Topics that the members of a consumer group read; null when somebody's cannot be read. */
export function topicsOf(round: Rebalance): ReadonlySet<string> | null {
  const topics = new Set<string>();
  for (const { metadata } of joinedMembers(round)) {
    const subscribed = subscribedTopics(metadata);
    if (subscribed === null) return null;
    for (const topic of subscribed) topics.add(topic);
  }
  return topics;
}

function joinedMembers({ members, protocolName }: Rebalance): JoinedMember[] {
  return Array.from(members.all(), ({ memberId, groupInstanceId, terms }) => ({
    memberId,
    groupInstanceId,
    metadata: terms.protocols.get(protocolName ?? '') ?? EMPTY_BYTES,
  }));
}
