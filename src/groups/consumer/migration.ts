/** Converts groups between the classic and the consumer protocol. Members keep their partitions. */
import {
  decodeAssignment,
  decodeOrNull,
  hasAssignmentUserData,
} from '../../protocol/kafka/consumer-protocol.js';
import type { ClassicGroup } from '../classic/classic-group.js';
import { CONSUMER_PROTOCOL_TYPE } from '../classic/consumer-subscription.js';
import { type GroupMetadata, groupValueBytes, type MemberMetadata } from '../group-records.js';
import { EMPTY_BYTES } from '../group-types.js';
import { GROUP_RECORD_BYTES_MAX } from '../limits.js';
import { classicAssignment, commonProtocol, parseClassicMember } from './classic-members.js';
import type { ConsumerTopics } from './consumer-environment.js';
import type { Member, Membership } from './membership.js';
import { filter, fromClassic, fromList, type PartitionSet, some, toList } from './partition-set.js';
import { stableAssignment } from './reconciliation.js';

function allowsMigration({ settings }: Membership, direction: 'upgrade' | 'downgrade'): boolean {
  return settings.migrationPolicy === 'bidirectional' || settings.migrationPolicy === direction;
}

/** Copies a classic group into the new `group`. On failure, returns the reason. */
export function upgrade(
  classic: ClassicGroup,
  group: Membership,
  image: ConsumerTopics,
): string | null {
  if (classic.memberCount > 0) {
    if (!allowsMigration(group, 'upgrade')) return 'group.consumer.migration.policy forbids it';
    if (classic.protocolType !== CONSUMER_PROTOCOL_TYPE) return 'its members are not consumers';
  }
  group.startAt(classic.generation);
  const grant = (member: Member, claimed: PartitionSet): void => {
    const assigned = fromList([member.target, filter(claimed, group.isFree)].flatMap(toList));
    group.setTarget(member, assigned);
    group.setCurrent(member, stableAssignment(classic.generation, assigned));
  };
  const reported = new Map<Member, PartitionSet>();
  for (const old of classic.members()) {
    // A new member owns nothing, may not know its id, and will join again.
    if (old.isNew) continue;
    const protocols = Array.from(old.config.protocols, ([name, metadata]) => ({ name, metadata }));
    const parsed = parseClassicMember({ ...old, ...old.config, protocols }, image);
    const assignment = decodeOrNull(() =>
      hasAssignmentUserData(old.assignment) ? null : decodeAssignment(old.assignment),
    );
    if (parsed === null || assignment === null) return 'its assignor uses custom data';
    const limit = group.exceededLimit(parsed.metadata, undefined);
    if (limit !== null) return `a consumer group is limited to ${limit}`;
    const member = group.upsert(old.memberId, parsed.metadata, undefined);
    grant(member, fromClassic(assignment, image));
    reported.set(member, parsed.owned);
  }
  // In a cooperative rebalance, a member may still own partitions outside its assignment.
  for (const [member, owned] of reported) if (some(owned, group.isFree)) grant(member, owned);
  return null;
}

/** The classic record of a group without members. */
export function emptyClassicRecord(group: Membership): GroupMetadata {
  return {
    protocolType: CONSUMER_PROTOCOL_TYPE,
    generation: group.groupEpoch,
    protocol: null,
    leader: null,
    currentStateTimestamp: group.assignedAtMs,
    members: [],
  };
}

/**
 * The classic record of a group that has only classic members, or null if it cannot be downgraded
 * now. All must have reached the group epoch, which becomes the generation, so that none is fenced.
 */
export function downgrade(
  group: Membership,
  image: ConsumerTopics,
  sizeMax: number,
): GroupMetadata | null {
  if (!allowsMigration(group, 'downgrade') || group.members.size > sizeMax) return null;
  const all = [...group.members.values()];
  const isReady = ({ metadata, current }: Member): boolean =>
    metadata.classic !== null && current.memberEpoch === group.groupEpoch;
  if (!all.every(isReady)) return null;
  const protocol = commonProtocol(all, all[0]?.metadata.classic?.protocols ?? []);
  const members = all.map((member) => classicMemberRecord(member, protocol, image));
  const [leader] = members;
  if (protocol === undefined || leader === undefined) return null;
  // A departed member (see `metadataWithout`) forces a rebalance. The leader needs one to learn
  // that it leads and must watch the group's topics.
  members.push({
    ...leader,
    memberId: '',
    groupInstanceId: null,
    sessionTimeoutMs: 0,
    assignment: EMPTY_BYTES,
  });
  const record = { ...emptyClassicRecord(group), protocol, leader: leader.memberId, members };
  return groupValueBytes(record) > GROUP_RECORD_BYTES_MAX ? null : record;
}

function classicMemberRecord(
  member: Member,
  protocol: string | undefined,
  image: ConsumerTopics,
): MemberMetadata {
  const { instanceId, clientId, clientHost, rebalanceTimeoutMs, classic } = member.metadata;
  return {
    memberId: member.memberId,
    groupInstanceId: instanceId,
    clientId,
    clientHost,
    rebalanceTimeoutMs,
    sessionTimeoutMs: classic?.sessionTimeoutMs ?? 0,
    subscription: classic?.protocols.find(({ name }) => name === protocol)?.metadata ?? EMPTY_BYTES,
    assignment: classicAssignment(member, image),
  };
}
